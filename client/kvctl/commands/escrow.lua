#!lua name=escrow
-- A stock that every node can sell from, also during a partition (docs/guide/escrow.md).
-- The key is a hash with one counter for each node, its share: {"00a1...": 70, "00b2...": 30}.
-- Only its owner lowers a share, and never below zero. A gift changes two shares in one entry.
-- The field is the node id, not the name: a node that has lost its disk has forgotten sales, too.

local max_stock = 1e15 -- Lua's numbers are exact up to 9e15

local function refuse(text)
  error(text, 0)
end

local function digits(number)
  return string.format('%.0f', number)
end

local function is_node_id(text)
  return #text == 16 and string.match(text, '^[0-9a-f]+$') ~= nil
end

local function parse_amount(text)
  if not text or #text > 15 or not string.match(text, '^[1-9]%d*$') then
    refuse('ERR the amount must be a positive integer of up to 15 digits')
  end
  return tonumber(text)
end

local function parse_node(text)
  if not text or not is_node_id(text) then
    refuse('ERR a node is named by its node_id in INFO, which has 16 hexadecimal digits')
  end
  return text
end

-- Returns the id of this node, the other members by their ids, and the ids of the former members
-- whose last writes this node has.
local function read_cluster()
  local info = redis.call('INFO', 'crdt')
  if not string.find(info, '\nappendfsync:always\r', 1, true) then
    refuse('UNSAFE this node could forget a sale in a power cut; it needs --sync always, and version 0.4.0 or later')
  end
  if string.find(info, '\neviction_policy:allkeys', 1, true) then
    refuse('UNSAFE the stock could be evicted; choose a --maxmemory-policy other than allkeys-*')
  end
  local members = {}
  for name, connected, id in string.gmatch(info, '\npeer%d+:name=([^,]*),address=[^,]*,connected=(%d)[^\r]*,node_id=(%x+)') do
    members[id] = {name = name, is_connected = connected == '1'}
  end
  return string.match(info, '\nnode_id:(%x+)'), members, string.match(info, '\nsealed_nodes:([%x,]*)')
end

-- Returns the shares by node id, and their sum.
local function read_shares(key)
  if redis.call('PTTL', key) >= 0 then
    refuse('UNSAFE the stock has a TTL; remove it with PERSIST')
  end
  local fields, shares, total = redis.call('HGETALL', key), {}, 0
  for at = 1, #fields, 2 do
    if not is_node_id(fields[at]) or not string.match(fields[at + 1], '^%d+$') then
      refuse('UNSAFE the key has a negative share, or a field that is no share; count the stock, and add it to a new key')
    end
    shares[fields[at]] = tonumber(fields[at + 1])
    total = total + shares[fields[at]]
  end
  return shares, total
end

local function move(key, from, to, amount)
  if amount > 0 then
    redis.call('HINCRBY', key, from, digits(-amount))
    redis.call('HINCRBY', key, to, digits(amount))
  end
  return amount
end

-- `body` gets the stock as this node sees it, and the arguments. Refusals become plain error replies.
local function register(name, flags, body)
  local function run(keys, args)
    if #keys ~= 1 then
      refuse('ERR ' .. name .. ' takes one key')
    end
    local stock = {key = keys[1]}
    stock.node, stock.members, stock.sealed = read_cluster()
    stock.shares, stock.total = read_shares(stock.key)
    stock.own = stock.shares[stock.node] or 0
    return body(stock, args)
  end
  redis.register_function{function_name = name, flags = flags, callback = function(keys, args)
    local is_done, result = pcall(run, keys, args)
    return is_done and result or {err = result}
  end}
end

-- AMOUNT. Returns the new share of this node.
register('escrow_add', {}, function(stock, args)
  local amount = parse_amount(args[1])
  if stock.total + amount > max_stock then
    refuse('ERR a stock may have up to 10^15 units')
  end
  return redis.call('HINCRBY', stock.key, stock.node, digits(amount))
end)

-- AMOUNT. Takes all of it or nothing, and returns the rest of this node's share.
register('escrow_take', {}, function(stock, args)
  local amount = parse_amount(args[1])
  if stock.total < amount then
    refuse('EMPTY the stock has only ' .. digits(stock.total))
  elseif stock.own < amount then
    refuse('ELSEWHERE ' .. stock.node .. ' ' .. digits(amount - stock.own) .. ' more are needed from other nodes')
  end
  return redis.call('HINCRBY', stock.key, stock.node, digits(-amount))
end)

-- NODE AMOUNT. Gives the amount as far as the share reaches, or more if that makes both shares equal.
-- Returns the gift. A node that is not connected gets none, because it could not sell it.
register('escrow_give', {}, function(stock, args)
  local node, amount = parse_node(args[1]), parse_amount(args[2])
  if not (stock.members[node] and stock.members[node].is_connected) then
    return 0
  end
  local half = math.floor((stock.own - (stock.shares[node] or 0)) / 2)
  return move(stock.key, stock.node, node, math.min(stock.own, math.max(amount, half)))
end)

-- Returns the id of this node, its share, and the whole stock as this node knows it.
register('escrow_share', {'no-writes'}, function(stock)
  return {stock.node, stock.own, stock.total}
end)

-- Moves the shares of forgotten nodes to this one, and returns their sum. Two nodes would both
-- sell them, so only the member with the smallest id may do it, and only while it hears all others.
register('escrow_reclaim', {}, function(stock)
  local first, first_name = stock.node, nil
  for id, member in pairs(stock.members) do
    if not member.is_connected then
      refuse('UNSAFE ' .. member.name .. ' is unreachable, and may still sell; start it, or run kvctl forget')
    elseif id < first then
      first, first_name = id, member.name
    end
  end
  if first_name then
    refuse('UNSAFE only one member may reclaim shares; call this at ' .. first_name)
  end
  local orphans, sum = {}, 0
  for id, share in pairs(stock.shares) do
    if share > 0 and id ~= stock.node and not stock.members[id] then
      if not string.find(stock.sealed, id, 1, true) then
        refuse('UNSAFE this node may lack sales of ' .. id .. '; try again in a minute. A copy from another cluster is never reclaimed')
      end
      orphans[id] = share
    end
  end
  for id, share in pairs(orphans) do
    sum = sum + move(stock.key, id, stock.node, share)
  end
  return sum
end)
