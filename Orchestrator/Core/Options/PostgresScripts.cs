namespace Orchestrator.Core.Options;

/// <summary>The shell scripts of the dump preset <c>postgres</c>.</summary>
internal static class PostgresScripts
{
    /// <summary>An environment that is shared with the application may name another server.</summary>
    public const string Login = """
        user=$(setting POSTGRES_USER) password=$(setting POSTGRES_PASSWORD)
        export PGUSER="${user:-${PGUSER:-postgres}}" PGPASSWORD="${password:-$PGPASSWORD}"
        case $PGHOST in *,*) unset PGHOST ;; /* | localhost | 127.0.0.1) ;; *) unset PGHOST ;; esac
        unset PGHOSTADDR PGSERVICE

        """;

    public const string Dump = "exec pg_dumpall -w --clean --if-exists";

    /// <summary>A failure of sed must not look like the end of the dump. No commit waits for a standby, which cannot
    /// reach the server during a load.</summary>
    public const string Restore = Roles + Tablespaces + Databases + Functions + Timescale + """
        {
          cat <<'END'
        CREATE TEMP TABLE kept AS SELECT rolname, rolpassword FROM pg_authid WHERE rolpassword IS NOT NULL;
        SELECT CASE WHEN current_setting('server_version_num')::int < 130000 THEN '' ELSE 'WITH (FORCE)' END AS force,
          'public, swarmnet_load' AS path \gset
        END
          LC_ALL=C sed -E -e '/^COPY .* FROM stdin;$/,/^\\\.$/b' -e "$roles" -e "$tablespaces" -e "$databases" \
            -e "$functions" -e "$timescale" || echo 'the dump could not be read;'
        } | PGOPTIONS='-c client_min_messages=error -c synchronous_commit=local' \
          psql -Xqw -v ON_ERROR_STOP=1 -o /dev/null -d postgres
        """;

    /// <summary>The roles precede the first \connect. They are not dropped, because the session uses one and newer
    /// databases may need others. Their present passwords stay, which the clients have now.</summary>
    private const string Roles = """
        roles='1,/^\\connect /{
          /^DROP ROLE /d
          s/^CREATE ROLE .*;$/DO $role$ BEGIN & EXCEPTION WHEN duplicate_object THEN NULL; END $role$;/
          /^\\connect /i\
        SELECT format($$ALTER ROLE %I PASSWORD %L$$, rolname, rolpassword) FROM pg_temp.kept \\gexec
        }'

        """;

    /// <summary>Tablespaces stay, because the database postgres is dropped only later. A missing one needs \gexec,
    /// which a newer dump forbids until its key is given.</summary>
    private const string Tablespaces = """
        tablespaces='1,/^\\connect /{
          /^\\restrict /h
          /^DROP TABLESPACE /d
          /^CREATE TABLESPACE .* OWNER .*;$/{
            s/^CREATE TABLESPACE (.*) OWNER .*/SELECT $new$&$new$\
              WHERE NOT EXISTS (SELECT FROM pg_tablespace WHERE quote_ident(spcname) = $name$\1$name$)/
            G
            s/\n$/ \\gexec/
            s/\n\\restrict (.*)$/\
        \\unrestrict \1\
        \\gexec\
        \\restrict \1/
          }
        }'

        """;

    /// <summary>PostgreSQL drops neither a template, which PostGIS creates, nor a database with a connection, which
    /// pg_cron holds. The dump marks its templates again.</summary>
    private const string Databases = """
        databases='1,/^\\connect /s/^(DROP DATABASE IF EXISTS (.*));$/DO $drop$ BEGIN\
          ALTER DATABASE \2 IS_TEMPLATE false; EXCEPTION WHEN invalid_catalog_name THEN NULL; END $drop$; \1 :force;/
        s/^(DROP DATABASE (postgres|template1));$/\1 :force;/'

        """;

    /// <summary>A dump empties the search path, but a generated column, a check or an index may call a function whose
    /// body omits a schema. During the load, such functions get the database's own path, which a marker identifies
    /// afterwards. The dump's statements keep the empty path, so their names cannot resolve differently. Other SQL
    /// functions stay as they are, because they count as immutable only if they can be inlined.</summary>
    private const string Functions = """
        functions='/^\\connect /a\
        SELECT concat_ws($$, $$, nullif(current_setting($$search_path$$), $$$$), $$swarmnet_load$$) AS path \\gset
        /^-- Name: .*; Type: FUNCTION; /,/^    LANGUAGE /{
          s/^    LANGUAGE (plpgsql|sql IMMUTABLE)( .*)?$/& SET search_path = :path/
        }
        /^-- PostgreSQL database dump complete$/i\
        UPDATE pg_proc SET proconfig = nullif(array_remove(proconfig, proconfig[1]), $${}$$)\
          WHERE proconfig[1] LIKE $$search_path=%swarmnet_load$$;'

        """;

    /// <summary>TimescaleDB loads its catalog only in its restore mode, which also pauses its jobs.</summary>
    private const string Timescale = """
        timescale='s/^CREATE EXTENSION IF NOT EXISTS timescaledb WITH SCHEMA (.*);$/&\
          SELECT \1.timescaledb_pre_restore();/
        /^-- PostgreSQL database dump complete$/i\
        DO $end$ BEGIN EXECUTE coalesce((SELECT format($$SELECT %s.timescaledb_post_restore()$$,\
          extnamespace::regnamespace) FROM pg_extension WHERE extname = $$timescaledb$$), $$$$); END $end$;'

        """;
}
