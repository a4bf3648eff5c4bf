# Makes the test suite of Redis start kvd. run.py adds this file to the helpers of the suite, whose procedures it replaces.

# The lines of a redis.conf, each as a list of words.
proc directives {config_file} {
    set lines [split [exec cat $config_file] "\n"]
    return [lmap line $lines {if {[llength $line] > 1} {set line} else continue}]
}

# kvd refuses the settings that make no sense for it. A test that depends on one fails, and has a line in skipped.txt.
proc apply_directives {port directives} {
    set client [redis 127.0.0.1 $port]
    foreach line $directives {
        set values [lassign $line name]
        if {$name eq "user"} {
            catch {$client acl setuser {*}[linsert $values 1 reset]}
        } else {
            catch {$client config set $name [join $values]}
        }
    }
    $client close
}

# Returns the pid and the fields of the line with which the node says that it is ready.
proc start_kvd {stderr args} {
    set flags [list --allow-faults {*}$args {*}$::env(STARLING_KVD_FLAGS)]
    foreach listener {client peer http} {
        lappend flags --$listener 127.0.0.1:0
    }
    set output [open "|[list $::env(STARLING_BIN)/kvd {*}$flags 2>> $stderr]"]
    set pid [pid $output]
    set line [gets $output]
    if {![string match "ready *" $line]} {
        error "kvd did not start: [exec tail -n 5 $stderr]"
    }
    fconfigure $output -blocking 0 ;# so that `close` does not wait for the process
    close $output
    return [dict create pid $pid {*}[string map {= " "} [lrange $line 1 end]]]
}

# Makes all keys strong, and `node` a follower of one of two new nodes. These outlive its restarts.
proc make_follower {node data stderr flags} {
    foreach name {b c} {
        set voter [start_kvd $stderr --name $name --data $data-$name --join [dict get $node peer] --resp 127.0.0.1:0 {*}$flags]
        lappend ::voters_of([file dirname $data]) [dict get $voter pid]
    }
    set strong [list $::env(STARLING_BIN)/kvctl --node [dict get $node client] strong]
    while {[string match "leader  a,*" [exec {*}$strong voters a b c --wait]]} {
        exec {*}$strong voters b
    }
    exec {*}$strong add --prefix "" --wait
}

proc spawn_server {config_file stdout stderr args} {
    set directives [directives $config_file]
    set config [join [lmap line $directives {lrange $line 0 1}]]
    set folder [dict get $config dir]
    set port [dict get $config port]
    set data $folder/kvd-$port
    set flags [expr {[dict exists $config aclfile] ? [list --acl-file $folder/[dict get $config aclfile]] : {}}]
    set is_new [expr {![file exists $data]}]
    set node [start_kvd $stderr --name a --data $data --resp 127.0.0.1:$port {*}$flags]
    set pid [dict get $node pid]
    send_data_packet $::test_server_fd server-spawned $pid
    if {$::env(STARLING_STRONG) && $is_new} {
        make_follower $node $data $stderr $flags
    }
    apply_directives $port $directives
    exec echo "kvd PID: $pid Ready to accept connections" >> $stdout
    return $pid
}

rename start_server start_first_node
proc start_server {args} {
    set before [array names ::voters_of]
    try {
        uplevel 1 [list start_first_node {*}$args]
    } finally {
        foreach folder [array names ::voters_of] {
            if {$folder ni $before} {
                catch {exec kill -KILL {*}$::voters_of($folder)}
                unset ::voters_of($folder)
            }
        }
    }
}

# The original also opens ports outside of the range that it has got, and on every address.
proc find_available_port {start count} {
    for {set attempt 0} {$attempt < $count} {incr attempt} {
        set port [expr {$start + [incr ::ports_tried] % $count}]
        if {![catch {close [socket -server unused -myaddr 127.0.0.1 $port]}]} {
            return $port
        }
    }
    error "no port from $start on is free"
}

# The data must survive DEBUG RELOAD and DEBUG LOADAOF. Here they become a restart: from a checkpoint, and from the log after a kill.
# The other commands below only switch internals of Redis, so the tests around them can run without.
rename ::redis::__dispatch__ ::redis::send
proc ::redis::__dispatch__ {id method args} {
    switch -- [string tolower "$method [lindex $args 0]"] {
        "debug reload" {
            restart_server 0 true false
        }
        "debug loadaof" {
            exec kill -KILL [srv 0 pid]
            restart_server 0 true false
        }
        "debug set-active-expire" - "debug quicklist-packed-threshold" - "debug pause-cron" - "debug replybuffer" -
        "debug set-disable-deny-scripts" - "script debug" {}
        default {
            tailcall ::redis::send $id $method {*}$args
        }
    }
    return OK
}

# Skips a test whose code matches one of the lines "uses …" of skipped.txt.
rename test run_test
proc test {name code args} {
    if {[regexp -nocase -- $::env(STARLING_SKIPPED_CODE) $code]} {
        send_data_packet $::test_server_fd skip $name
    } else {
        tailcall run_test $name $code {*}$args
    }
}
