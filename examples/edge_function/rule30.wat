;; The cellular automaton "rule 30" on a ring of 32 cells, one bit each.
(module
  ;; A new cell is: left neighbour XOR (the cell OR its right neighbour).
  (func (export "next") (param $row i32) (result i32)
    (i32.xor
      (i32.rotr (local.get $row) (i32.const 1))
      (i32.or (local.get $row) (i32.rotl (local.get $row) (i32.const 1))))))
