(* Reads and writes corosync.conf. A section is a node with children, and a key a node with a value. *)
module Corosync =
  autoload xfm

let name = /[A-Za-z0-9_][A-Za-z0-9_.-]*/
let indent = del /[ \t]*/ ""
let eol = del /[ \t]*\n/ "\n"
let other = Util.comment | Util.empty

let text = /[^ \t\n{}]([^\n{}]*[^ \t\n{}])?/
let setting = [ indent . key name . del /[ \t]*:[ \t]*/ ": " . store text . eol ]

let section (entry:lens) =
  [ indent . key name . del /[ \t]*\{[ \t]*\n/ " {\n"
    . (other | entry)*
    . del /[ \t]*\}[ \t]*\n/ "}\n" ]

(* The deepest sections are on the third level, as quorum.device.net is. *)
let lns = (other | section (setting | section (setting | section setting)))*

let xfm = transform lns (incl "/etc/corosync/corosync.conf")
