<?xml version="1.0"?>
<resource-agent name="Check" version="1.1">
<version>1.1</version>
<longdesc lang="en">
Tests a command, a network card, a file or a process when it starts and at the interval of the monitor operation, and stores the result in a node attribute: 1 for success, 0 for failure. Set one of the parameters "command", "link", "file" and "process". Clone it, and use a location rule to keep resources away from nodes where the test fails or has no result yet: "location web-check web rule -inf: not_defined NAME or NAME eq 0". The agent itself does not fail when the test does; only the attribute changes. With OCF_CHECK_LEVEL=10, validate-all runs the test once and reports its result.
</longdesc>
<shortdesc lang="en">Stores the result of a test in a node attribute</shortdesc>
<parameters>
<parameter name="command" reloadable="1">
<longdesc lang="en">A command for "sh -c". Exit status 0 is success, any other is failure.</longdesc>
<shortdesc lang="en">Command</shortdesc>
<content type="string"/>
</parameter>
<parameter name="link" reloadable="1">
<longdesc lang="en">A network card. The test succeeds while the card is up and has a link.</longdesc>
<shortdesc lang="en">Network card</shortdesc>
<content type="string"/>
</parameter>
<parameter name="file" reloadable="1">
<longdesc lang="en">A file that holds a number. The test succeeds while the number is 0. A file that is missing, or holds no number, counts as 0.</longdesc>
<shortdesc lang="en">File with a number</shortdesc>
<content type="string"/>
</parameter>
<parameter name="process" reloadable="1">
<longdesc lang="en">The name of a process. The test succeeds while such a process runs; see "match", "min" and "max".</longdesc>
<shortdesc lang="en">Process</shortdesc>
<content type="string"/>
</parameter>
<parameter name="name" unique-group="name">
<longdesc lang="en">The node attribute. By default its name is the id of the resource. The attribute is removed when the resource stops.</longdesc>
<shortdesc lang="en">Node attribute</shortdesc>
<content type="string"/>
</parameter>
<parameter name="fall" reloadable="1">
<longdesc lang="en">Number of consecutive failures that set the attribute to 0. The result at the start counts at once.</longdesc>
<shortdesc lang="en">Failure threshold</shortdesc>
<content type="integer" default="1"/>
</parameter>
<parameter name="rise" reloadable="1">
<longdesc lang="en">Number of consecutive successes that set the attribute to 1. The result at the start counts at once.</longdesc>
<shortdesc lang="en">Success threshold</shortdesc>
<content type="integer" default="1"/>
</parameter>
<parameter name="init_fail" reloadable="1">
<longdesc lang="en">Whether the attribute starts at 0, until the success threshold is reached.</longdesc>
<shortdesc lang="en">Start as failed</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="timeout" reloadable="1">
<longdesc lang="en">A command that takes longer is killed with all its descendants, and counts as failed. The default is the monitor interval. The command never gets more than the operation's timeout less 2 s.</longdesc>
<shortdesc lang="en">Command timeout</shortdesc>
<content type="time"/>
</parameter>
<parameter name="user" reloadable="1">
<longdesc lang="en">User that runs the command.</longdesc>
<shortdesc lang="en">User</shortdesc>
<content type="string" default="root"/>
</parameter>
<parameter name="needs" reloadable="1">
<longdesc lang="en">A program that the command needs. If it is not installed when the resource starts, the attribute is "off" and the command does not run until it is installed. keepalived also ignores a script that it cannot find.</longdesc>
<shortdesc lang="en">Program without which the test is off</shortdesc>
<content type="string"/>
</parameter>
<parameter name="multiplier" reloadable="1">
<longdesc lang="en">With "file": the attribute is the file's number times this, instead of 1 or 0. Use it as the score of a rule.</longdesc>
<shortdesc lang="en">Factor for the file's number</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="limit" reloadable="1">
<longdesc lang="en">With "multiplier": the attribute is at most this, and at least its negative.</longdesc>
<shortdesc lang="en">Limit of the attribute</shortdesc>
<content type="integer" default="1000000"/>
</parameter>
<parameter name="initial" reloadable="1">
<longdesc lang="en">With "file": a number that is written to the file when the resource starts, if the file is missing.</longdesc>
<shortdesc lang="en">First number in the file</shortdesc>
<content type="integer"/>
</parameter>
<parameter name="overwrite" reloadable="1">
<longdesc lang="en">Whether "initial" is also written to a file that exists.</longdesc>
<shortdesc lang="en">Overwrite the file at the start</shortdesc>
<content type="boolean" default="false"/>
</parameter>
<parameter name="match" reloadable="1">
<longdesc lang="en">What "process" is compared with. name: the kernel's name for the process. program: the first word of its command line. exact: that word, and "arguments" must be all its arguments. partial: further arguments may follow. initial: the last argument may also be longer.</longdesc>
<shortdesc lang="en">How processes are compared</shortdesc>
<content type="select" default="name"><option value="name"/><option value="program"/><option value="exact"/><option value="partial"/><option value="initial"/></content>
</parameter>
<parameter name="arguments" reloadable="1">
<longdesc lang="en">The arguments of the process, with one space between them.</longdesc>
<shortdesc lang="en">Arguments of the process</shortdesc>
<content type="string"/>
</parameter>
<parameter name="min" reloadable="1">
<longdesc lang="en">With "process": the test fails if fewer processes match.</longdesc>
<shortdesc lang="en">Fewest processes</shortdesc>
<content type="integer" default="1"/>
</parameter>
<parameter name="max" reloadable="1">
<longdesc lang="en">With "process": the test fails if more processes match.</longdesc>
<shortdesc lang="en">Most processes</shortdesc>
<content type="integer"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s" depth="0"/>
<action name="reload-agent" timeout="20s"/>
<action name="validate-all" timeout="20s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
