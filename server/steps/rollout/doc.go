// Package rollout moves services from one release to the next. It decides how many copies of which release should be
// alive now (Service.Want), and how a deployment ends.
//
// Each service moves within its own minimum and maximum, but the app is atomic: if one service fails, all roll back.
// Without a deployment, Want follows the active release and its scale. So a changed scale or a restart takes effect
// at the same pace: the new copy starts first if the maximum leaves room for it.
package rollout
