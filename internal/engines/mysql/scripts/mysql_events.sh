# A server that replays a log turns off each event that the log creates or changes, whether it was enabled or not. So
# the events that the current server has enabled are enabled again, and the others are named.
event="CONCAT(HEX(event_schema), '.', HEX(event_name))"
enabled_events() { ask -e "SELECT $event FROM information_schema.events WHERE status = 'ENABLED'" </dev/null; }

enable_events() {
	replayed="FROM information_schema.events WHERE status LIKE '%SIDE_DISABLED'"
	enabled=$(tr -cd '0-9A-F.\n' | tr '\n' ,) || exit 1
	host="SUBSTRING_INDEX(definer, '@', -1)"
	ask -e "SELECT CONCAT('ALTER DEFINER = ', QUOTE(LEFT(definer, CHAR_LENGTH(definer) - CHAR_LENGTH($host) - 1)),
		IF($host = '', '', CONCAT('@', QUOTE($host))), ' EVENT \`', REPLACE(event_schema, '\`', '\`\`'), '\`.\`',
		REPLACE(event_name, '\`', '\`\`'), '\` ENABLE;') $replayed AND FIND_IN_SET($event, '$enabled')" </dev/null |
		ask_once --force >/dev/null 2>&1
	ask -e "SELECT CONCAT('the event ', event_schema, '.', event_name, ' is disabled: if it should run, enable it with ALTER EVENT')
		$replayed ORDER BY 1 LIMIT 20" </dev/null
}
