-- Removes the refusals that are past their retention, and those of the clients beyond a limit. If the settings list no
-- clients, callers can use any number of names. The clients that were here first stay.
--
--  $1  the retention in seconds
--  $2  the maximum number of clients
delete from refused_email
where refused_at < now() - make_interval(secs => $1)
    or client in (
        select client
        from refused_email
        group by client
        order by min(refused_at)
        offset $2
    )
