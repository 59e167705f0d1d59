using System.CommandLine;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>One import command, connected to swarmnet and to the Docker Swarm ("old") that it migrates from.</summary>
internal sealed class ImportRun : IDisposable
{
    public const string AcceptFlag = "--accept";
    public const string AssumeDownFlag = "--assume-down";
    public const string VolumeFlag = "--volume";

    private const string FromFlag = "--from";
    private const string CertificatesFlag = "--from-certs";
    private const int MaxReasons = 10;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    private readonly HashSet<string> _givenFlags;

    /// <param name="flags">the command's flags; reading any other flag would throw</param>
    public ImportRun(Invocation cli, IEnumerable<Option> flags)
    {
        (Cli, _givenFlags) = (cli, [.. flags.Select(flag => flag.Name).Where(cli.IsGiven)]);
        if (cli.Address.Namespace is not (null or "default"))
            throw CliException.Usage(
                "a swarm can be imported only into the default namespace", null,
                "Other namespaces add a prefix to the names of volumes, so tasks would not find their data.");
        if (List(AcceptFlag).Except(ImportRisks.All).FirstOrDefault() is { } unknown)
            throw CliException.Usage(
                $"{AcceptFlag} {unknown}: unknown warning", null, "The plan shows the value next to each warning.");
        Timeout = (_givenFlags.Contains("--timeout") ? ConvergenceOptions.Timeout(cli) : null) ?? DefaultTimeout;
        var from = cli.Text(FromFlag) ?? throw CliException.Usage(
            $"{FromFlag} is required", null, $"On a manager of the old swarm: {FromFlag} unix:///var/run/docker.sock");
        SwarmApi = new OldSwarmClient(
            new AddressSelection(cli.Globals, cli.Context).OfEngine(from, cli.Text(CertificatesFlag), FromFlag),
            cli.Context.Clock);
    }

    public static IEnumerable<Option> ConnectionFlags =>
    [
        Flag.Text(FromFlag, "Docker engine of a manager of the old swarm: unix:///PATH, tcp://HOST:PORT or "
            + "ssh://USER@HOST", "address"),
        Flag.Text(CertificatesFlag, "Directory with ca.pem, cert.pem and key.pem for a tcp:// address (default: "
            + "Docker's, if DOCKER_TLS_VERIFY is set)", "path"),
    ];

    public Invocation Cli { get; }

    public OldSwarmClient SwarmApi { get; }

    /// <summary>The timeout of each wait.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>The flags that a suggested command needs in order to reach the same swarm.</summary>
    public string SourceArguments => $"{FromFlag} {Cli.Text(FromFlag)}"
        + (Cli.Text(CertificatesFlag) is { } path ? $" {CertificatesFlag} {path}" : "");

    public async Task<ImportState> ReadAsync(CancellationToken ct)
    {
        var old = await SwarmApi.ReadAsync(ct);
        var cluster = await Cli.Api.ReadClusterAsync(
            old.Services.Select(service => service.Spec.TaskTemplate!.ContainerSpec!.Image).OfType<string>(), ct);
        if (cluster.Nodes.Any(node => node.Id == old.NodeId))
            throw CliException.Usage($"{FromFlag} names this swarmnet cluster", null, "Name Docker's own socket.");
        var state = new ImportState(old, cluster)
        {
            AssumedDown = List(AssumeDownFlag).ToHashSet(),
            VolumeChoices = _givenFlags.Contains(VolumeFlag) ? Cli.Map(VolumeFlag)!.ToDictionary() : [],
        };
        state.RequireUnits(Cli.Arguments);
        var volumes = old.Services.SelectMany(service => TaskStorage.Of(service, cluster))
            .Where(storage => storage.Kind == StorageKind.Local).Select(storage => storage.Name);
        return state.VolumeChoices.Keys.Except(volumes).FirstOrDefault() is { } unused
            ? throw CliException.Usage($"{VolumeFlag} {unused}: no Swarm service mounts a local volume of that name")
            : state;
    }

    /// <exception cref="CliException">there are "open points": blockers, or warnings that are not accepted</exception>
    public void RequireAccepted(IEnumerable<ImportFinding> findings, string message)
    {
        var unresolved = findings.Where(x => x.Blocks || (x.Risk is { } risk && !List(AcceptFlag).Contains(risk)))
            .Distinct().ToList();
        if (unresolved.Count > 0)
            throw new CliException(ExitCode.Conflict, message, string.Join('\n', unresolved),
                unresolved.Exists(x => x.Blocks)
                    ? "Remove the causes, then run the command again."
                    : $"To continue anyway, add: {AcceptFlag} "
                        + string.Join(',', unresolved.Select(x => x.Risk).Distinct()));
    }

    public void Log(string line)
    {
        Cli.Out.WriteLine(line);
        Cli.Out.Flush();
    }

    /// <param name="goal">printed after "waiting for"</param>
    /// <param name="waitReasons">returns the reasons to keep waiting; empty once the goal is reached</param>
    public async Task WaitAsync(
        string goal, Func<CancellationToken, Task<IEnumerable<string>>> waitReasons, CancellationToken ct)
    {
        Log($"Waiting for {goal}");
        List<string> reasons = [];
        var poller = new Poller(Cli.Context.Clock, PollInterval, Cli.Error.WriteLine) { Limit = Timeout };
        if (!await poller.UntilAsync(async () => (reasons = [.. (await waitReasons(ct)).Take(MaxReasons)]) is [], ct))
            throw new CliException(ExitCode.NotConverged, $"timed out waiting for {goal}", string.Join('\n', reasons));
    }

    /// <summary>Runs steps that leave stacks stopped on failure, and adds recovery commands to the error.</summary>
    /// <param name="units">what is migrated: the names of stacks, and of services outside a stack</param>
    public async Task RunWithRecoveryAdviceAsync(IEnumerable<string> units, Func<Task> steps)
    {
        var arguments = $"{SourceArguments} {string.Join(' ', units)}";
        var auth = _givenFlags.Contains(ImageFlags.WithAuth) ? $"{ImageFlags.WithAuth} " : "";
        var recovery = $"To finish in swarmnet: swarmnet import cutover {auth}{arguments}\n"
            + $"To return to Swarm: swarmnet import rollback {arguments}";
        try
        {
            await steps();
        }
        catch (CliException e)
        {
            throw e.WithFix(e.Fix is null ? recovery : $"{e.Fix}\n{recovery}");
        }
        catch (OperationCanceledException)
        {
            Cli.Error.WriteLine($"Interrupted: the services may be stopped in both systems.\n{recovery}");
            throw;
        }
    }

    public void Dispose() => SwarmApi.Dispose();

    private IEnumerable<string> List(string flag) =>
        (_givenFlags.Contains(flag) ? Cli.List(flag) : []).SelectMany(text => text.Split(','));
}
