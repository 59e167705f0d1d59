using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orchestrator.Tests.Integration.Volumes;

namespace Orchestrator.Tests.Integration.TaskAccess;

/// <summary>exec, cp and port-forward through the manager on host 2, to a task of the user nobody on host 3.</summary>
[TestFixture("docker"), TestFixture("process", Category = "Long"), Category("Lab"), NonParallelizable]
internal sealed class TaskAccessLabTests(string runtime)
{
    private const string Target = "web.host3";

    private LabCluster _cluster = null!;

    /// <summary>In the task's file system.</summary>
    private string _remote = null!;

    private string _local = null!;

    private string Host => $"unix://{_cluster.Daemon(2).Socket}";

    [OneTimeSetUp]
    public async Task UpAsync()
    {
        _cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 3, runtime);
        await _cluster.PromoteAllAsync();
        await _cluster.MustAsync("network create -d overlay net");
        await _cluster.MustAsync("service create --name web --mode global --network net --user 65534:65534 --workdir /tmp "
            + $"--env COLOUR=blue --limit-memory 200M --no-resolve-image {(runtime == "docker" ? "busybox:local" : "busybox")} sleep 6000");
        _remote = (await _cluster.MustAsync($"exec -u 0 {Target} mktemp -d /tmp/swarmnet-access-XXXXXX")).Output.Trim();
        await _cluster.MustAsync($"exec -u 0 {Target} chmod 777 {_remote}");
    }

    [OneTimeTearDown]
    public async Task DownAsync()
    {
        if (_cluster is not null)
            await _cluster.DisposeAsync();
        if (runtime == "process" && _remote is not null)
            Directory.Delete(_remote, recursive: true);
    }

    [SetUp]
    public void CreateLocalDirectory() =>
        _local = Directory.CreateDirectory(Path.Combine(_cluster.Manager.Scratch, TestContext.CurrentContext.Test.ID)).FullName;

    [Test]
    public async Task A_command_has_the_user_environment_directory_namespaces_and_cgroups_of_its_task()
    {
        const string script = "id -u; echo $COLOUR $EXTRA; pwd; readlink /proc/self/ns/net; readlink /proc/self/ns/mnt; "
            + "grep -c . /proc/self/cgroup; echo error >/dev/stderr; exit 42";
        var result = await _cluster.Daemon(2).SwarmnetAsync("exec", "-e", "EXTRA=a=b", Target, "--", "sh", "-c", script);
        var task = await TaskPidAsync();
        string[] namespaces = [new FileInfo($"/proc/{task}/ns/net").LinkTarget!, new FileInfo($"/proc/{task}/ns/mnt").LinkTarget!];
        Assert.That(result.Output.Split('\n')[..5], Is.EqualTo(["65534", "blue a=b", "/tmp", .. namespaces]), result.All);
        Assert.That((result.Errors, result.ExitCode), Is.EqualTo(("error\n", 42)));

        var marker = Marker();
        using var sleeper = Swarmnet("exec", Target, "sleep", marker);
        var command = await Eventually.Get("the command", () => Task.FromResult(Sleepers(marker)), pids => pids.Length == 1);
        Assert.That(await File.ReadAllTextAsync($"/proc/{command[0]}/cgroup"), Is.EqualTo(await File.ReadAllTextAsync($"/proc/{task}/cgroup")));
    }

    [Test]
    public async Task A_command_in_a_new_task_gets_input_and_variables_while_its_service_crashes()
    {
        await _cluster.MustAsync("service create -d --name broken --network net --env COLOUR=red --no-resolve-image "
            + $"{(runtime == "docker" ? "busybox:local" : "busybox")} false");
        await ScriptAsync(
            """
            echo input | sn exec -i --new broken sh -c 'cat; echo $COLOUR; exit 3' || echo $?
            """,
            "input red 3");
        await Eventually.Get("the removal of the job", () => _cluster.MustAsync("service ls"), list => !list.Output.Contains("-exec-", StringComparison.Ordinal));
        await _cluster.MustAsync("service rm broken");
        // An attached command would be in the archive no later than a detached one that follows it.
        var job = (await _cluster.MustAsync("exec --new --detach web echo later")).Output.Trim();
        await _cluster.MustAsync($"service wait {job}");
        await _cluster.MustAsync($"service rm {job}");
        await Eventually.Get("the archived output", () => _cluster.RunAsync("service", "logs", "--raw", "--since", "1h", job), log => log.Output == "later\n");
        Assert.That((await _cluster.RunAsync("service", "logs", "--since", "1h", "broken")).Output, Does.Not.Contain("input"));
    }

    [Test]
    public async Task The_program_of_a_process_task_is_its_entrypoint()
    {
        if (runtime == "docker")
            Assert.Pass("The test image has no entrypoint.");
        await ScriptAsync("sn exec --new --with-entrypoint web -- --list | grep -x ash", "ash");
    }

    [Test]
    public Task A_copy_keeps_the_owner_of_a_file_that_it_replaces() => ScriptAsync(
        """
        mkdir conf; echo new >conf/old; echo new >conf/added
        sn exec $T sh -c "mkdir $R/kept; echo old >$R/kept/old; echo old >$R/kept/single; ln -s $R/kept $R/via"
        sn cp conf/. $T:$R/kept; sn cp conf/old $T:$R/via/single
        sn exec $T sh -c "cd $R/kept; cat old single; stat -c %u:%g . old single"
        """,
        "new new 65534:65534 65534:65534 65534:65534");

    [Test]
    public Task Control_characters_pass_unchanged() => ScriptAsync(
        """sn exec $T sh -c 'printf "\033[1m"; printf "\033\r" >&2' >out 2>err; od -An -tx1 out err""", "1b 5b 31 6d 1b 0d");

    [Test]
    public Task Piped_input_and_output_are_complete_and_end() => ScriptAsync(
        """
        head -c 5000000 /dev/urandom >data
        sn exec -i $T cat <data | cmp - data && echo same
        yes | sn exec -i $T head -n 1
        { sn exec $T yes; echo "closed $?" >code; } | head -n 1; cat code
        sn exec $T sh -c 'cat; sleep 600 & echo background'
        sn exec $T no-such-program >/dev/null 2>&1; case $? in 126 | 127) echo missing; esac
        """,
        "same y y closed 141 background missing");

    /// <summary>
    /// The Docker engine drops output that waits for 2 s after the exit. This size just fills the buffers. There is
    /// only one session, because several would compete for the processor during those 2 s.
    /// </summary>
    [Test]
    public Task Output_is_complete_for_a_client_that_stalls() => ScriptAsync(
        "sn exec $T head -c 2550000 /dev/zero | { dd bs=1 count=1 2>/dev/null; sleep 4; cat; } | wc -c", "2550000");

    [Test]
    public async Task A_terminal_passes_the_default_detach_keys_of_Docker()
    {
        using var terminal = Terminal(
            $"{Programs.Swarmnet} -H {Host} exec -it {Target} sh -c "
            + "'stty raw -echo; echo ready; for key in 1 2; do dd bs=1 count=1 2>/dev/null | od -An -tx1; done'; echo code=$?");
        await terminal.ExpectAsync("ready");
        await terminal.TypeAsync("\u0010");
        await terminal.ExpectAsync(" 10");
        await terminal.TypeAsync("\u0011");
        await terminal.ExpectAsync(@" 11\s+code=0");
    }

    [Test]
    public async Task A_terminal_that_the_engine_detaches_ends_its_command()
    {
        if (runtime != "docker")
            Assert.Pass("Only the Docker engine has detach keys.");
        var marker = Marker();
        using var terminal = Terminal(
            $"{Programs.Swarmnet} -H {Host} exec -it {Target} sh -c 'echo ready; exec sleep {marker}'; echo code=$?");
        await terminal.ExpectAsync("ready");
        await Eventually.True("the command", () => Sleepers(marker).Length == 1);
        await terminal.TypeAsync("\u001e\0\u001f\u001dq\0z\u001f");
        await terminal.ExpectAsync("code=12[69]"); // depends on the engine's version
        await Eventually.True("the end of the command", () => Sleepers(marker).IsEmpty);
    }

    [Test]
    public async Task Only_an_interactive_shell_warns_if_PostgreSQL_is_PID_1()
    {
        if (runtime != "docker")
            Assert.Pass("The supervisor of a process task reaps its orphans.");
        foreach (var (name, init) in new[] { ("bare", "false"), ("reaped", "true") })
        {
            (await _cluster.Manager.SwarmnetAsync(
                "service", "create", "--name", name, $"--init={init}", "--stop-signal", "KILL", "--no-resolve-image", "busybox:local",
                "sh", "-c", "printf postgres >/proc/$$/comm; sleep 6000; true")).Succeeded();
            using var terminal = Terminal($"{Programs.Swarmnet} -H {Host} exec -it {name} sh");
            Assert.That(await terminal.ExpectAsync("(?s)^(.*)# "), init == "true" ? Does.Not.Contain("Warning") : Does.Contain("--init"));
            await ScriptAsync($"echo echo one | sn exec -i {name} sh 2>&1; sn exec -t {name} sh -c 'printf two' 2>&1", "one two");
            await _cluster.MustAsync($"service rm {name}");
        }
    }

    [Test]
    public async Task A_signal_reaches_a_command_that_reads_none_of_its_input()
    {
        using var client = new Conversation(Shell(
            """exec "$SWARMNET" exec -i $T sh -c 'trap "exit 7" TERM; echo ready; while :; do sleep 1; done' </dev/zero"""));
        await client.ExpectAsync("ready");
        Programs.Kill(client.Pid, "TERM");
        Assert.That(await client.ExitCodeAsync(), Is.EqualTo(7));
    }

    [Test]
    public async Task A_killed_client_leaves_no_process_behind()
    {
        var marker = Marker();
        using var client = new Conversation(Shell(
            $"""exec "$SWARMNET" exec -i $T sh -c 'trap "" HUP; sleep {marker} & setsid sleep {marker} & wait' </dev/zero"""));
        await Eventually.True("both children", () => Sleepers(marker).Length == 2);
        Programs.Kill(client.Pid);
        await Eventually.True("the end of the command and its helper", () =>
            Programs.With(marker).IsEmpty && Programs.With($"task-access {_cluster.Daemon(3).DataDirectory}").IsEmpty);
    }

    [Test]
    public async Task A_terminal_passes_sizes_and_Ctrl_C_and_is_restored()
    {
        using var terminal = Terminal(
            $"tty; stty rows 30 cols 100; before=$(stty -g); {Programs.Swarmnet} -H {Host} exec -it {Target} sh; "
            + "echo code=$?; [ $before = $(stty -g) ] && echo restored");
        var device = await terminal.ExpectAsync(@"(/dev/pts/\d+)\s");
        await terminal.ExpectAsync(@"\$ ");
        // One foreground job: between two jobs, Ctrl-C could go to a process group that has ended.
        await terminal.TypeAsync("sh -c 'while :; do stty size; sleep 0.1; done'\n");
        await terminal.ExpectAsync("30 100");
        (await Programs.RunAsync("stty", "-F", device, "rows", "41", "cols", "132")).Succeeded();
        await terminal.ExpectAsync("41 132");
        await terminal.TypeAsync("\u0003");
        await terminal.ExpectAsync(@"\$ ");
        await terminal.TypeAsync("exit 9\n");
        await terminal.ExpectAsync(@"code=9\s+restored");
    }

    [Test]
    public Task Copies_follow_the_rules_of_docker_cp() => ScriptAsync(
        """
        mkdir -p tree/empty && echo data >tree/file && chmod 751 tree/file && ln -s file tree/link && ln tree/file tree/hard
        sn cp tree $T:$R/new && sn cp tree $T:$R/new && sn cp -L tree/link $T:$R/new/followed
        sn cp $T:$R/new back && (cd back && ls && stat -c '%a %h' tree/file && readlink link && cat followed)
        mkdir flat && sn cp $T:$R/new/tree/. flat && diff -r tree flat && echo same
        sn cp -L $T:$R/new/link plain && stat -c %F plain
        tar -c tree/file | sn cp - $T:$R && sn cp $T:$R/tree - | tar -t
        sn cp $T:$R/missing . 2>/dev/null; echo $?
        sn cp tree/file $T:$R/missing/file 2>/dev/null; echo $?
        sn cp tree $T:$R/new/file 2>/dev/null; echo $?
        yes | head -c 9000 >big
        for cut in 5000 9728; do tar -c big | head -c $cut | sn cp - $T:$R 2>/dev/null; echo $?; done
        """,
        "empty file followed hard link tree 751 2 file data same regular file tree/ tree/file 3 3 1 1 1");

    [Test]
    public Task Copies_have_the_owner_and_the_rights_of_the_runtimes_writer() => ScriptAsync(
        """
        sn exec -u 0 $T sh -c "mkdir -m 700 $R/private && echo secret >$R/private/file"
        echo data >owned && chown 1234 owned && sn cp owned $T:$R && sn exec $T stat -c %u $R/owned
        sn cp owned $T:$R/private 2>/dev/null; echo $?
        sn cp $T:$R/private/file . 2>/dev/null; echo $?
        """,
        runtime == "docker" ? "0 0 0" : "65534 1 1");

    [Test]
    public async Task Forwarding_reaches_the_tasks_localhost_with_half_close_and_outlives_a_failed_connection()
    {
        using var servers = Swarmnet(
            "exec", Target, "sh", "-c",
            "busybox httpd -f -p 127.0.0.1:7001 -h / & busybox httpd -f -p [::1]:7002 -h / & busybox nc -ll -p 7003 -e wc -c");
        using var forward = Swarmnet("port-forward", Target, ":7000", ":7001", ":7002", ":7003");
        var ports = new List<int>();
        while (ports.Count < 4)
            ports.Add(int.Parse(await forward.ExpectAsync(@"Forwarding 127\.0\.0\.1:(\d+) "), CultureInfo.InvariantCulture));

        Assert.That(await RequestAsync(ports[0], []), Is.EqualTo("reset"));
        await forward.ExpectAsync("cannot connect to port 7000");
        foreach (var port in ports[1..3])
            await Eventually.Get(
                "a response", () => RequestAsync(port, "GET /none HTTP/1.0\r\n\r\n"u8.ToArray()),
                text => text.Contains("404", StringComparison.Ordinal));
        await Eventually.Get("the byte count", () => RequestAsync(ports[3], new byte[3_000_000]), text => text == "3000000\n");

        var network = new FileInfo($"/proc/{await TaskPidAsync()}/ns/net").LinkTarget;
        await Eventually.Get(
            "no thread of the daemon in the task's network",
            () => Programs.RunAsync("sh", "-c", $"readlink /proc/{_cluster.Daemon(3).Pid}/task/*/ns/net"),
            result => result.Output.Length > 0 && !result.Output.Split('\n').Contains(network));
    }

    /// <summary>The last test in alphabetical order, because it kills a manager.</summary>
    [Test]
    public async Task The_shell_survives_a_change_of_leader_but_not_the_loss_of_its_manager()
    {
        var leader = (await Eventually.Get("a leader", () => LeaderAsync(2), name => name is not null))![^1] - '0';
        int[] followers = [.. Enumerable.Range(1, 3).Where(host => host != leader)];
        var manager = _cluster.Daemon(followers[0]);
        using var terminal = Terminal($"{Programs.Swarmnet} -H unix://{manager.Socket} exec -it web.host{followers[1]} sh; echo code=$?");
        await terminal.ExpectAsync(@"\$ ");
        await terminal.TypeAsync("kept=$((6*7)); echo before-$kept\n");
        await terminal.ExpectAsync("before-42");

        await _cluster.Daemon(leader).Kill9Async();
        await Eventually.Get("a new leader", () => LeaderAsync(followers[0]), name => name is not null && name != $"host{leader}");
        var marker = Marker();
        await terminal.TypeAsync($"echo after-$kept; sleep {marker}\n");
        await terminal.ExpectAsync("after-42");

        await Eventually.True("the command", () => Sleepers(marker).Length == 1);
        await manager.Kill9Async();
        await terminal.ExpectAsync(@"the connection was lost\s+code=5");
        await Eventually.True("the end of the command", () => Sleepers(marker).IsEmpty);
    }

    /// <summary>A number of seconds to sleep that identifies a process.</summary>
    private static string Marker() => $"9000.{Environment.ProcessId}{Environment.TickCount64}";

    private static ImmutableArray<int> Sleepers(string marker) =>
        [.. Programs.With(marker).Where(pid => Programs.CommandLine(pid).Split(' ') is [var name, _, ""] && name.EndsWith("sleep", StringComparison.Ordinal))];

    private static Conversation Terminal(string script) =>
        new(new ProcessStartInfo("script", ["-qefc", script, "/dev/null"]) { Environment = { ["SHELL"] = "/bin/sh" } });

    private static async Task<string> RequestAsync(int port, byte[] request)
    {
        using var limit = new CancellationTokenSource(Eventually.Patience);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, port, limit.Token);
            using var reader = new StreamReader(client.GetStream());
            await reader.BaseStream.WriteAsync(request, limit.Token);
            client.Client.Shutdown(SocketShutdown.Send);
            return await reader.ReadToEndAsync(limit.Token);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return "reset";
        }
    }

    private async Task<string?> LeaderAsync(int host) =>
        await _cluster.Daemon(host).Api.GetAsync("/nodes") is { Status: 200 } nodes ? GroupReadings.Leader(nodes.Json) : null;

    private async Task<int> TaskPidAsync()
    {
        var id = (await _cluster.Api.ReadAsync($"/swarmnet/v1/tasks/{Target}/exec"))["ID"];
        return (int)(await _cluster.Api.ReadAsync($"/tasks/{id}"))["Status"]!["ContainerStatus"]!["PID"]!;
    }

    private Conversation Swarmnet(params string[] arguments) => new(new ProcessStartInfo(Programs.Swarmnet, ["-H", Host, .. arguments]));

    private ProcessStartInfo Shell(string script) => new("/bin/sh", ["-c", $"sn() {{ \"$SWARMNET\" \"$@\"; }}\n{script}"])
    {
        WorkingDirectory = _local,
        Environment = { ["SWARMNET"] = Programs.Swarmnet, ["SWARMNET_HOST"] = Host, ["T"] = Target, ["R"] = _remote },
    };

    private async Task ScriptAsync(string script, string expectedWords)
    {
        var result = await Programs.RunAsync(Shell(script));
        Assert.That(result.Output.Trim().Replace('\n', ' '), Is.EqualTo(expectedWords), result.Errors);
    }
}
