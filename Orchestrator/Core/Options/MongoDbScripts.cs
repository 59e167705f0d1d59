namespace Orchestrator.Core.Options;

/// <summary>The shell scripts of the dump preset <c>mongodb</c>.</summary>
/// <remarks>An archive lacks the members of its replica set, which an empty server needs before it accepts writes. The
/// dump adds them to the archive's header, a BSON document after four magic bytes, as the name of a field with the
/// value null. MongoDB's tools ignore that field.</remarks>
internal static class MongoDbScripts
{
    /// <summary>The password is passed in a descriptor, because other processes can read arguments. Variables cannot
    /// hold binary data, so <c>escaped</c> reads bytes as a format for printf.</summary>
    public const string Login = """
        user=$(setting MONGO_INITDB_ROOT_USERNAME) password=$(setting MONGO_INITDB_ROOT_PASSWORD)
        tool() {
          [ -n "$password" ] || { "$@"; return; }
          "$@" --username "${user:-root}" --authenticationDatabase admin --config /dev/fd/3 3<<END
        password: '$(printf %s "$password" | sed "s/'/''/g")'
        END
        }
        escaped() { dd bs=1 count=$1 2>/dev/null | od -An -v -to1 | tr -d '\n' | tr ' ' '\\'; }

        """;

    /// <summary>The exit code of mongodump leaves the pipe through a descriptor.</summary>
    public const string Dump = """
        members=$(tool mongoexport --quiet -d local -c system.replset 2>/dev/null |
          grep -o '"host":"[^"]*"' | cut -d'"' -f4 | tr '\n' ,)
        [ -n "$members" ] || { tool mongodump --archive; exit; }
        field=swarmnet-members=${members%,}
        annotate() {
          printf "$(escaped 4)"
          set -- $(dd bs=1 count=4 2>/dev/null | od -An -tu1) 0 0
          size=$(($1 + $2 * 256 + ${#field} + 2))
          printf "$(printf '\\%03o' $((size % 256)) $((size / 256)) 0 0 10)%s\\000" "$field" && cat
        }
        exec 4>&1
        status=$({ { tool mongodump --archive; echo $? >&5; } | annotate >&4 || echo 1 >&5; } 5>&1)
        [ "$status" = 0 ]
        """;

    /// <summary>The task gets no traffic during the load, so the member's name is mapped to the task itself: the
    /// initiation and each index build connect to it. A server that needs no initiation also loads without a working
    /// shell. The tool logs "0 document(s) failed" after a success, so only a failure is shown.</summary>
    /// <remarks>Replacing the users ends the tool's login, before it has built the indexes. A second process therefore
    /// loads the users. It waits for the end of its input, which the first holds open, and can then no longer drop
    /// its temporary collections.</remarks>
    public const string Restore = Initiate + """
        start=$(escaped 4096)
        members=$(printf "$start" | tr '\000' '\n' | LC_ALL=C sed -n 's/^swarmnet-members=//p')
        shell=$(command -v mongosh || command -v mongo) || shell=mongosh
        run() {
          DB_USER=${user:-root} DB_PASSWORD=$password MEMBERS=$members STEP=$1 DO_NOT_TRACK=1 \
            "$shell" --quiet --norc --eval "$initiate" 2>&1 </dev/null
        }
        run check >/dev/null
        case $?,$members in
          3,*,*)
            echo "the server is one of several members of a replica set ($members), and needs the others" >&2
            exit 75 ;;
          3,*)
            hosts=$(cat /etc/hosts)
            { [ -n "$members" ] && echo "127.0.0.1 ${members%:*}" >>/etc/hosts; } 2>/dev/null &&
              trap 'echo "$hosts" >/etc/hosts' EXIT
            run initiate >&2 || exit 1 ;;
        esac
        load() {
          log=$(tool mongorestore --archive --drop --stopOnError "$@" 2>&1) || printf '%s\n' "${log:-killed}" >&5
        }
        errors=$({
          {
            { printf "$start"; cat; } | tee /dev/fd/6 | load --bypassDocumentValidation \
              --nsExclude admin.system.users --nsExclude admin.system.roles --nsExclude admin.tempusers
          } 6>&1 | load --nsInclude admin.system.users --nsInclude admin.system.roles --nsInclude admin.system.version
        } 5>&1)
        [ -z "$errors" ] || { printf '%s\n' "$errors" | grep -m1 Failed: || printf '%s\n' "$errors"; exit 1; } >&2
        [ -z "$password" ] || run clean >/dev/null || true
        """;

    /// <summary>Runs in mongosh, whose commands throw, and in the older mongo, whose commands return their errors.
    /// The step <c>check</c> exits with 3 for a replica set that is not initiated (code 94). A server refuses a name
    /// that it does not recognize as its own. It then starts as localhost, and reads the name at its next start.
    /// </summary>
    private const string Initiate = """
        initiate='
        function env(name) { return typeof process == "undefined" ? _getEnv(name) : process.env[name]; }
        function run(command) {
          try { return db.adminCommand(command); } catch (e) { return { ok: 0, code: e.code, errmsg: e.message }; }
        }
        function must(result) { if (!result.ok) { print(result.errmsg); quit(1); } return result; }
        if (env("DB_PASSWORD")) db.getSiblingDB("admin").auth(env("DB_USER"), env("DB_PASSWORD"));
        if (env("STEP") == "clean") { run({ drop: "tempusers" }); run({ drop: "temproles" }); quit(0); }
        var state = run({ replSetGetStatus: 1 }), member = env("MEMBERS"), local = "localhost:27017", renames = false;
        if (env("STEP") == "check" && !state.ok) quit(state.code == 94 ? 3 : 0);
        if (state.code == 94) {
          var options = must(run({ getCmdLineOpts: 1 })).parsed.replication;
          var set = { _id: (options.replSetName || options.replSet).split("/")[0] };
          set.members = [{ _id: 0, host: member || local }];
          var result = run({ replSetInitiate: set });
          renames = !result.ok && run({ replSetGetStatus: 1 }).code == 94;
          set.members[0].host = local;
          if (renames) must(run({ replSetInitiate: set }));
          if (!member) print("this dump lacks the name of the replica set member: replace " + local
            + " with rs.reconfig, unless the clients connect directly");
        }
        var isAlone = !state.ok || state.members.length == 1;
        for (var tries = 0; isAlone && !run({ isMaster: 1 }).ismaster; tries++) {
          if (tries == 600) must({ errmsg: "the replica set has no primary after 2 minutes" });
          sleep(200);
        }
        if (renames) {
          run({ grantRolesToUser: env("DB_USER"), roles: ["__system"] });
          var stored = db.getSiblingDB("local").runCommand({
            update: "system.replset", updates: [{ q: {}, u: { $set: { "members.0.host": member } } }] });
          run({ revokeRolesFromUser: env("DB_USER"), roles: ["__system"] });
          if (must(stored).writeErrors) must(stored.writeErrors[0]);
          print("the replica set member is " + local + ", and becomes " + member + " when you restart the service");
        }
        quit(0);'

        """;
}
