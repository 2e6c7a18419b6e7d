// The Lua scripts of the warm-up. Together, they use the syntax, the libraries and the kinds of values that are
// common in rate limiters, locks and job queues.

const COUNTER = `
redis.call('set', KEYS[1], 0, 'EX', ARGV[1], 'NX')
local count = redis.call('incrby', KEYS[1], 1)
if count > 1000 then return redis.error_reply('limit exceeded') end
return {count, redis.call('pttl', KEYS[1])}`;

const UNLOCK = `
if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) else return false end`;

const BUCKET = `
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local refill = (now - (tonumber(state[2]) or now)) * tonumber(ARGV[1])
local tokens = math.max(0, math.min(100, (tonumber(state[1]) or 100) + refill) - 1.5)
redis.call('HSET', KEYS[1], 'tokens', tokens, 'at', now)
redis.pcall('PEXPIRE', KEYS[1], 60000)
return {tokens >= 1, tostring(tokens), string.format('%d:%s', now, ARGV[1])}`;

const JOB = `
--[[ Adds a job to a queue, and completes it. ]]
local call = redis.call
local function flatten(fields)
  local list = {}
  for name, value in pairs(fields) do
    table.insert(list, name)
    list[#list + 1] = type(value) == 'table' and cjson.encode(value) or tostring(value)
  end
  return list
end
local options = cmsgpack.unpack(cmsgpack.pack(cjson.decode(ARGV[1])))
local id = call('INCR', KEYS[1])
local key = KEYS[1] .. ':' .. id
call('HMSET', key, unpack(flatten(options)))
call('LPUSH', KEYS[2], id)
call('ZADD', KEYS[3], options.at * 4096 + bit.band(id, 0xfff), id)
for _, due in ipairs(call('ZRANGEBYSCORE', KEYS[3], 0, '+inf', 'LIMIT', 0, 10)) do
  call('ZREM', KEYS[3], due)
  call('XADD', KEYS[4], 'MAXLEN', '~', 100, '*', 'event', string.sub('waiting', 1, 4), 'id', due)
end
call('LREM', KEYS[2], -1, call('RPOPLPUSH', KEYS[2], KEYS[2]))
if call('EXISTS', key) == 1 and not call('HGET', key, 'lock') then call('HINCRBY', key, 'attempts', 1) end
local job = call('HGETALL', key)
call('DEL', key, key .. ':log')
return {job, string.match(key, ':(%d+)$'), call('TYPE', key), 0}`;

export const SCRIPTS: Readonly<Record<string, string>> = { COUNTER, UNLOCK, BUCKET, JOB };
