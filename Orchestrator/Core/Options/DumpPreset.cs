namespace Orchestrator.Core.Options;

/// <summary>The commands of a backup policy that dump and restore a database in its official image.</summary>
/// <remarks>A policy stores the name, and each run gets the present commands. A restore command must therefore load
/// the dumps of every release. Before you change a released preset, add it to <c>ReleasedPresets</c>.</remarks>
public sealed record DumpPreset(string Name, ImmutableArray<string> Command, ImmutableArray<string> RestoreCommand)
{
    /// <summary>Prints a variable of the image, or the file that the variable with the suffix _FILE names.</summary>
    private const string Setting = """
        setting() {
          eval "file=\$$1_FILE value=\$$1"
          if [ -n "$file" ]; then cat "$file"; else printf %s "$value"; fi
        }

        """;

    private const string PostgresLogin = Setting + """
        user=$(setting POSTGRES_USER) password=$(setting POSTGRES_PASSWORD)
        export PGUSER="${user:-${PGUSER:-postgres}}" PGPASSWORD="${password:-$PGPASSWORD}"

        """;

    /// <summary>The roles precede the first \connect. They are not dropped, because the session uses one and newer
    /// databases may need others. Their present passwords stay, which the clients have now.</summary>
    private const string PostgresRestore = """
        {
          echo 'CREATE TEMP TABLE kept AS SELECT rolname, rolpassword FROM pg_authid WHERE rolpassword IS NOT NULL;'
          sed -E '1,/^\\connect /{
            /^DROP ROLE /d
            s/^CREATE ROLE .*;$/DO $role$ BEGIN & EXCEPTION WHEN duplicate_object THEN NULL; END $role$;/
            /^\\connect /i\
        SELECT format($$ALTER ROLE %I PASSWORD %L$$, rolname, rolpassword) FROM pg_temp.kept \\gexec
          }'
        } | PGOPTIONS='-c client_min_messages=error' psql -Xqw -v ON_ERROR_STOP=1 -o /dev/null -d postgres
        """;

    /// <summary>Clients since 11.4 demand TLS even on the socket, where a server may not offer it.</summary>
    private const string MariaDbLogin = Setting + """
        password=$(setting MARIADB_ROOT_PASSWORD)
        password=${password:-$(setting MYSQL_ROOT_PASSWORD)}
        export MYSQL_PWD="${password:-$MYSQL_PWD}"
        login='-uroot --skip-ssl'

        """;

    /// <summary>The present accounts keep their passwords and grants, which the clients use now.</summary>
    private const string MariaDbRestore = """
        accounts=$(mariadb-dump $login -t --replace --skip-extended-insert mysql global_priv db tables_priv \
          columns_priv procs_priv roles_mapping) && mariadb $login &&
          { printf '%s\n' "$accounts" | grep -a ^REPLACE; echo 'FLUSH PRIVILEGES;'; } | mariadb $login mysql
        """;

    /// <summary>The password is passed in a descriptor, because other processes can read arguments.</summary>
    private const string MongoDbLogin = Setting + """
        user=$(setting MONGO_INITDB_ROOT_USERNAME) password=$(setting MONGO_INITDB_ROOT_PASSWORD | sed "s/'/''/g")
        tool() {
          [ -n "$password" ] || { "$@"; return; }
          "$@" --username "${user:-root}" --authenticationDatabase admin --config /dev/fd/3 3<<END
        password: '$password'
        END
        }

        """;

    /// <summary>The tool logs "0 document(s) failed" after a success, so only the log of a failure is shown.</summary>
    private const string MongoDbRestore = """
        log=$(tool mongorestore --archive --drop --stopOnError 2>&1) || { printf '%s\n' "$log" >&2; exit 1; }
        """;

    private static readonly DumpPreset[] All =
    [
        Of("postgres", PostgresLogin, "exec pg_dumpall -w --clean --if-exists", PostgresRestore),
        Of("mariadb", MariaDbLogin,
            "exec mariadb-dump $login --all-databases --add-drop-database --single-transaction --routines --events",
            MariaDbRestore),
        Of("mongodb", MongoDbLogin, "tool mongodump --archive", MongoDbRestore),
    ];

    public static string[] Names => [.. All.Select(preset => preset.Name)];

    public static DumpPreset? Find(string name) => Array.Find(All, preset => preset.Name == name);

    /// <returns>null unless a preset has exactly these commands</returns>
    public static string? NameOf(IReadOnlyList<string>? command, IReadOnlyList<string>? restoreCommand) =>
        Array.Find(All, preset => preset.Command.SequenceEqual(command ?? [])
            && preset.RestoreCommand.SequenceEqual(restoreCommand ?? []))?.Name;

    private static DumpPreset Of(string name, string login, string dump, string restore) =>
        new(name, ["sh", "-c", login + dump], ["sh", "-c", login + restore]);
}
