using System.Globalization;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Transport;
using Orchestrator.Client.Upgrades;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>One host of a <c>machine</c> command: its SSH connection, its facts, and its failure.</summary>
internal sealed class Machine(SshAddress address, CliContext context, Action<string> printProgress) : IDisposable
{
    private const string VersionPrefix = "Client: swarmnet ";

    /// <summary>Longer than the host script's limit, because a cancelled request would end the session.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private MachineShell? _shell;
    private MachineApiHandler? _handler;
    private ApiClient? _api;

    public SshAddress Address => address;

    public string Name { get; } = address.Destination;

    public CliException? Failure { get; set; }

    public MachineFacts Facts { get; private set; } = new("", default);

    /// <summary>The daemon's info at the last inspection; null if the daemon did not respond.</summary>
    public InfoDto? Info { get; private set; }

    /// <summary>The host belongs to a cluster, even if its daemon is locked or stopped.</summary>
    public bool IsMember => Info is null ? Facts.Has("membership") : Info.Swarm.LocalNodeState != "inactive";

    public MachineShell Shell => _shell ?? throw new InvalidOperationException("not connected");

    public ApiClient Api => _api ?? throw new InvalidOperationException("not connected");

    /// <summary>The address of <see cref="Api"/>. It stays valid after <see cref="ReconnectAsync"/>.</summary>
    public ApiAddress Daemon { get => field ?? throw new InvalidOperationException("not connected"); private set; }

    public void Report(string progress) => printProgress($"{Name}: {progress}");

    public async Task ConnectAsync(CancellationToken ct)
    {
        Report("connecting");
        _handler = new MachineApiHandler(() => Shell);
        Daemon = ApiAddress.OverSsh(address, _handler) with { Gate = new WriteGate(isOpen: false) };
        _api = new ApiClient(Daemon, context.Clock) { Timeout = RequestTimeout };
        await OpenShellAsync(ct);
    }

    public Task LoginAsync(CancellationToken ct) =>
        Shell.LoginAsync(failures => context.SudoPasswords.For(context, address, failures), ct);

    /// <summary>Replaces the connection, as after a reboot, and locks and inspects the host again.</summary>
    public async Task ReconnectAsync(CancellationToken ct)
    {
        await OpenShellAsync(ct);
        await LoginAsync(ct);
        await InspectAsync(locks: true, ct);
    }

    private Task OpenShellAsync(CancellationToken ct)
    {
        _shell?.Dispose();
        _shell = new MachineShell(context.StartSsh(address.ShellArguments), context.Clock);
        return _shell.OpenAsync(ct);
    }

    /// <param name="locks">locks the host against other commands until this one ends</param>
    public async Task InspectAsync(bool locks, CancellationToken ct)
    {
        await Shell.DefineAsync($"socket={MachineShell.Quote(address.SocketPath ?? "")}\n{MachineFiles.Script}", ct);
        // Without systemd, skip the lock: the later checks report a clearer error.
        if (locks && !await Shell.DefineAsync("[ ! -d /run/systemd/system ] || lock", ct))
            throw new CliException(
                ExitCode.Conflict, "another machine command is using this host, or the host is named twice");
        Facts = new MachineFacts(await Shell.RunAsync("inspect the host", ["facts"], ct), context.Clock.GetUtcNow());
        if (Facts.BinaryDigest.Length == 0)
            return;
        try
        {
            Info = await Api.GetInfoAsync(ct);
        }
        catch (CliException) when (Facts.RunningDigest.Length == 0)
        {
            // The service is stopped.
        }
        catch (CliException e) when (e.Status is null)
        {
            var output = await OptionalCall.TryAsync(
                () => Shell.RunAsync("run the binary", ["installed_version"], ct), _ => true);
            UpgradePath.RequireQueryable(VersionIn(output ?? "") ?? "");
            throw;
        }
    }

    /// <summary>Copies the executable next to its destination, and runs it once.</summary>
    /// <returns>its version</returns>
    public async Task<string> StageAsync(MachineBinary binary, CancellationToken ct)
    {
        Report($"copying the binary ({Amounts.OfBytes(binary.Content.Length)})");
        var length = binary.Content.Length.ToString(CultureInfo.InvariantCulture);
        await Shell.SendAsync("copy the binary", ["receive", length, binary.Digest], binary.Content, ct);
        var output = await Shell.RunAsync("run the binary", ["staged_version"], ct);
        return VersionIn(output) ?? throw new CliException(
            ExitCode.Failed, "the binary is not swarmnet, or does not run on this host", MachineShell.Excerpt(output));
    }

    private static string? VersionIn(string output) => output.Split('\n')
        .FirstOrDefault(line => line.StartsWith(VersionPrefix, StringComparison.Ordinal))?[VersionPrefix.Length..];

    /// <summary>Puts the staged executable and the unit in place. The daemon keeps running.</summary>
    public async Task InstallAsync(Installation installation, CancellationToken ct)
    {
        if (installation.CopiesBinary)
            await Shell.RunAsync("install the binary", ["replace_binary"], ct);
        if (installation.Unit is { } unit)
            await Shell.RunAsync("write the unit", ["write_unit", unit], ct);
    }

    /// <summary>Waits until <paramref name="problem"/> returns null. A failed request counts as a problem.</summary>
    /// <param name="goal">printed after "the node did not"</param>
    public async Task WaitAsync(string goal, TimeSpan timeout, Func<Task<string?>> problem, CancellationToken ct)
    {
        var poller = new Poller(context.Clock, PollInterval) { Limit = timeout };
        if (await ProblemAfterAsync(poller, problem, ct) is { } last)
            throw new CliException(
                ExitCode.NotConverged, $"the node did not {goal} within {DurationSyntax.Format(timeout)}",
                last, "See \"journalctl -u swarmnet\" and \"swarmnet doctor\" on the host.");
    }

    /// <returns>null once there is no problem, or else the last problem when the poller's limit has passed</returns>
    public static async Task<string?> ProblemAfterAsync(
        Poller poller, Func<Task<string?>> problem, CancellationToken ct)
    {
        string? last = null;
        await poller.UntilAsync(async () => (last = await ProblemAsync()) is null, ct);
        return last;

        async Task<string?> ProblemAsync()
        {
            try
            {
                return await problem();
            }
            catch (CliException e)
            {
                return $"{e.Message}\n{e.Where}".TrimEnd();
            }
        }
    }

    public void Dispose()
    {
        _api?.Dispose();
        _handler?.Dispose();
        _shell?.Dispose();
    }
}
