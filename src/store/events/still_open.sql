-- Returns those of the messages $1 that are not finished, and those that have copies.
select
    array(select id from pending where id = any ($1::uuid[]) order by id) as "unfinished!",
    array(select distinct first_id from copy_link where first_id = any ($1)) as "with_copies!"
