using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Commands.TaskAccess;

internal static class ExecCommand
{
    private const string New = "--new";
    private const string Detach = "--detach";
    private const string WithEntrypoint = "--with-entrypoint";

    /// <summary>Lets the user disconnect from a command that ignores Ctrl-C.</summary>
    private const int InterruptsToDisconnect = 3;

    private const int SignalExitBase = 128;

    /// <summary>Longer than the manager's limits for the placement, the pull and the start of a task.</summary>
    private static readonly TimeSpan DetachTimeout = TimeSpan.FromMinutes(25);

    public static CliCommand Build() => new(
        "exec", "Run a command in a running task, and exit with its exit code. TASK is a service, a slot such as "
        + "web.2, or a task ID.", TaskAccessCommands.InOwnProcess(RunAsync))
    {
        Examples =
        [
            "swarmnet exec -it web sh", "swarmnet exec web.2 cat /etc/hosts", "swarmnet exec -i db psql < schema.sql",
            "swarmnet exec --new web ./manage.py migrate", "swarmnet exec --new --detach web ./manage.py backfill",
            "swarmnet exec --new --with-entrypoint --profile tools shop_seed",
        ],
        Usage = ArgumentSyntax.AtLeast(1, "TASK [COMMAND [ARG...]]"),
        StopsAtFirstArgument = true,
        HasTargetBeforeCommand = true,
        ForwardsSignals = true,
        Completes = ServiceClient.Kind,
        Flags =
        [
            Flag.Switch("--interactive", "Send standard input to the command", "-i"),
            Flag.Switch("--tty", "Allocate a pseudo-terminal", "-t"),
            Flag.List("--env", "Set an environment variable; NAME alone takes the local value", "NAME=value", "-e"),
            Flag.Text("--workdir", "Working directory of the command (default: the task's)", "path", "-w"),
            Flag.Text("--user", "User of the command, as name or UID[:GID] (default: the task's)", "user", "-u"),
            Flag.Switch(New, "Run in a temporary task with the service's image, variables, secrets and volumes"),
            Flag.Switch(Detach, "With --new, run the command as a job that outlives the client, and print the job's "
                + "name", "-d"),
            Flag.Switch(WithEntrypoint, "With --new, pass the command to the entrypoint; without a command, run the "
                + "service's own"),
            .. DormantService.Flags(),
            ContainerFlag.Create(),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        CheckFlags(cli);
        var request = RequestOf(cli);
        if (cli.IsGiven(ComposeFiles.Profiles)
            && await DormantService.DeployAsync(cli, cli.Arguments[0], ct) is not ExitCode.Ok and var failure)
            return failure;
        return await (cli.IsOn(Detach) ? DetachAsync(cli, request, ct) : AttachAsync(cli, request, ct));
    }

    private static void CheckFlags(Invocation cli)
    {
        var fileFlag = DormantService.GivenFlag(cli);
        if (!cli.IsOn(New) && (Array.Find([Detach, WithEntrypoint], cli.IsOn) ?? fileFlag) is { } flag)
            throw CliException.Usage($"{flag} applies only to a command in a new task: add {New}");
        if (fileFlag is not null && !cli.IsGiven(ComposeFiles.Profiles))
            throw CliException.Usage($"{fileFlag} applies only with {ComposeFiles.Profiles}");
        if (cli.IsOn(New) && cli.Text(ContainerFlag.Name) is { Length: > 0 })
            throw CliException.Usage(
                $"{New} starts only the main container, so it excludes {ContainerFlag.Name}", null,
                fileFlag is null ? null : $"Name a Compose file with {ComposeFiles.Files}: -c selects a container");
        if (cli.IsOn(Detach) && (cli.IsOn("--interactive") || cli.IsOn("--tty")))
            throw CliException.Usage($"a command with {Detach} has no input and no terminal: omit -i and -t");
    }

    private static async Task<int> DetachAsync(Invocation cli, ExecRequestDto request, CancellationToken ct)
    {
        Announce(cli, request);
        using var api = new ApiClient(cli.Address, cli.Context.Clock) { Timeout = DetachTimeout };
        var job = await TaskAccessClient.StartDetachedAsync(api, cli.Arguments[0], request, ct);
        if (job.Warning is { } warning)
            cli.WarnOnce(warning);
        cli.Out.WriteLine(job.Name);
        await cli.Out.FlushAsync(ct);
        cli.Error.WriteLine($"Read its output: swarmnet service logs --follow {job.Name}");
        cli.Error.WriteLine($"Wait for its exit code: swarmnet service wait --exit-code {job.Name}");
        return ExitCode.Ok;
    }

    private static async Task<int> AttachAsync(Invocation cli, ExecRequestDto request, CancellationToken ct)
    {
        await using var client = await OpenAsync(cli, request, ct);
        using var signals = new SignalQueue();
        using var raw = request is { Tty: true, Stdin: true } ? LocalTerminal.EnterRawMode() : null;
        // Blocked reads and writes cannot be cancelled. Their threads end with the process.
        if (request.Stdin)
            _ = DedicatedThread.RunAsync(() => SendInput(cli, client.Channel, ct));
        var output = DedicatedThread.RunAsync(() => ReceiveOutput(client, ct));
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var forwarding = ForwardAsync(signals, client.Channel, request, lifetime.Token);
        try
        {
            return await await Task.WhenAny(output, forwarding);
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(forwarding);
        }
    }

    private static async Task<TaskAccessClient> OpenAsync(Invocation cli, ExecRequestDto request, CancellationToken ct)
    {
        if (!cli.IsOn(New))
            return await TaskAccessClient.ExecAsync(
                cli.Api, ContainerFlag.AddressOf(cli, cli.Arguments[0]), request, ct);
        Announce(cli, request);
        return await TaskAccessClient.ExecInNewTaskAsync(
            cli.Api, cli.Arguments[0], request, cli.WarnOnce, ct);
    }

    private static void Announce(Invocation cli, ExecRequestDto request) => cli.Error.WriteLine(
        $"Starting a new task of {cli.Arguments[0]}{(request.WithEntrypoint ? "" : ", without its entrypoint")}");

    private static ExecRequestDto RequestOf(Invocation cli)
    {
        string[] command = [.. cli.Arguments.Skip(1)];
        if (!cli.IsOn(WithEntrypoint) && command is [] or [['-', ..], ..])
            throw CliException.Usage(
                "a command must follow the task, and flags must precede --", null, "Example: swarmnet exec -it web sh");
        var (columns, rows) = LocalTerminal.Size();
        var request = new ExecRequestDto
        {
            Cmd = command,
            Env = [.. cli.List("--env").Select(text => Variable(cli, text)).OfType<string>()],
            WorkingDir = cli.Text("--workdir") ?? "",
            User = cli.Text("--user") ?? "",
            Stdin = cli.IsOn("--interactive"),
            Tty = cli.IsOn("--tty"),
            Columns = columns,
            Rows = rows,
            WithEntrypoint = cli.IsOn(WithEntrypoint),
        };
        return request is { Tty: true, Stdin: true } && !LocalTerminal.IsTerminal(0)
            ? throw CliException.Usage("standard input is not a terminal", null, "Omit -t when you pipe input.")
            : request;
    }

    /// <returns>null for a name that is not set locally, which Docker omits too</returns>
    private static string? Variable(Invocation cli, string text)
    {
        if (text.Contains('=', StringComparison.Ordinal))
            return text;
        return cli.Context.Variable(text) is { } value ? $"{text}={value}" : null;
    }

    private static void SendInput(Invocation cli, TaskChannel channel, CancellationToken ct)
    {
        using var input = new DescriptorStream(0);
        using var stream = new ChannelStream(channel, _ => { }, ct);
        try
        {
            stream.SendAll(input);
        }
        catch (IOException e)
        {
            cli.Error.WriteLine($"Warning: cannot read standard input: {e.Message}");
        }
        stream.Complete();
    }

    private static int ReceiveOutput(TaskAccessClient client, CancellationToken ct)
    {
        using var output = new DescriptorStream(1);
        using var error = new DescriptorStream(2);
        return client.ReadToExit(
            frame => (frame.Kind == TaskFrameKind.Stderr ? error : output).Write(frame.Payload.Span), ct);
    }

    /// <returns>the exit code, when a signal means that the user wants to disconnect</returns>
    private static async Task<int> ForwardAsync(
        SignalQueue signals, TaskChannel channel, ExecRequestDto request, CancellationToken ct)
    {
        var size = ((ushort)request.Columns, (ushort)request.Rows);
        // An interactive shell ignores most signals, and gets Ctrl-C as input.
        var isInteractive = request is { Tty: true, Stdin: true };
        var interrupts = 0;
        // The first iteration catches a resize that happened while connecting.
        for (var signal = SignalQueue.WindowChange; ; signal = await signals.Reader.ReadAsync(ct))
        {
            if (signal == SignalQueue.WindowChange)
                await SendSizeAsync();
            else if (isInteractive || channel.Ended.IsCancellationRequested)
                return SignalExitBase + signal;
            else if (signal == SignalQueue.Interrupt && ++interrupts == InterruptsToDisconnect)
                return SignalExitBase + signal;
            else
                await TrySendAsync(TaskFrame.Of(TaskFrameKind.Signal, signal));
        }

        async Task SendSizeAsync()
        {
            if (!request.Tty)
                return;
            var now = LocalTerminal.Size();
            if (now == size)
                return;
            size = now;
            await TrySendAsync(TaskFrame.Resize(now.Columns, now.Rows));
        }

        async Task TrySendAsync(TaskFrame frame) =>
            await channel.SendAsync(frame, ct).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
