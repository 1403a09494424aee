# The AppArmor profile of containers and build steps. It includes no files of the host, so it is the same on every
# distribution. Whatever has no rule here is denied.

# The labels that a process in a container can have. The kernel may stack this profile on the label of the OCI runtime,
# as in "slipway-default//&unconfined". It sorts the parts of a label by name, so ours can come first or last.
@{containers} = slipway-default slipway-default//&* *//&slipway-default

profile slipway-default flags=(attach_disconnected, mediate_deleted) {
  # Namespaces, the capability sets and seccomp limit these.
  capability,
  file,
  network,
  unix,

  deny mount,
  umount,

  # A process can signal and inspect only processes of containers. Its PID namespace hides those of other containers.
  signal (send) peer=@{containers},
  ptrace (read, trace) peer=@{containers},

  # The runtime, the agent and the operator's tools have different labels on each host. Their own profiles decide
  # whether they may reach a container.
  signal (receive),
  ptrace (readby, tracedby),

  # In /proc, only the directories of processes are writable. The runtime sets sysctls before the profile applies.
  deny /proc/[^0-9]** w,

  # In /sys, only /sys/fs/cgroup is left to the options of its mount.
  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g]}** wlkx,

  # These expose the memory, firmware, security policy and power meters of the host.
  deny /proc/{kcore,sysrq-trigger} rwlkx,
  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** r,
}
