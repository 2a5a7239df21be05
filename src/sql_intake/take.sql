-- Deletes the oldest requests that no other reader has locked: up to 500, and no more once 4 MiB are reached.
with locked as (
    select id, octet_length(body) as bytes
    from postrider_intake.request
    order by id
    limit 500
    for update skip locked
), sized as (
    select id, sum(bytes) over (order by id) - bytes as bytes_before
    from locked
)
delete from postrider_intake.request
where id = any (array(select id from sized where bytes_before < 4 * 1024 * 1024))
returning id, body
