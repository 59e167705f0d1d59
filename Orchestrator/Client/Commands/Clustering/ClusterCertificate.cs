using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Clustering;

internal static class ClusterCertificate
{
    private const int MaxNamesShown = 5;

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(10);
    private static readonly ImmutableArray<string> RotationFlags =
        ["--ca-cert", "--ca-key", "--cert-expiry", "--detach"];

    public static CliCommand Build() =>
        new("ca", "Show the cluster's root CA certificate in PEM format, or rotate the CA.", RunAsync)
    {
        Examples = ["swarmnet ca > ca.crt", "swarmnet ca --rotate"],
        Flags =
        [
            Flag.Switch("--rotate", "Replace the CA, all node certificates and the join tokens"),
            Flag.Text("--ca-cert", "PEM file of the root certificate to rotate to (default: generate one)", "path"),
            Flag.Text("--ca-key", "PEM file of the ECDSA P-256 key of --ca-cert", "path"),
            Flag.Text("--cert-expiry", "Validity period of the new node certificates (default: unchanged)", "duration"),
            Flag.Switch("--detach", "Return without waiting for the rotation to complete", "-d"),
            Flag.Quiet("Do not print the rotation's progress"),
        ],
    };

    private static async Task<int> RunAsync(Invocation run, CancellationToken ct)
    {
        if (!run.IsOn("--rotate") && RotationFlags.FirstOrDefault(run.IsGiven) is { } flag)
            throw CliException.Usage($"{flag} requires --rotate");
        var swarm = await run.Api.GetSwarmAsync(ct);
        if (run.IsOn("--rotate"))
        {
            await StartAsync(run, swarm, ct);
            var down = await DownNodesAsync(run, ct);
            if (run.IsOn("--detach"))
            {
                ReportSkipped(run, down);
                return ExitCode.Ok;
            }
            swarm = await WaitAsync(run, swarm, ct);
            Report(run, "The CA was rotated, and the join tokens have changed. Take a new backup.");
            ReportSkipped(run, [.. down.Union(await DownNodesAsync(run, ct))]);
        }
        else if (swarm.RootRotationInProgress)
            Report(run, ProgressOf(swarm));
        run.Out.WriteLine((swarm.TlsInfo.TrustRoot ?? "").TrimEnd('\n'));
        return ExitCode.Ok;
    }

    private static Task StartAsync(Invocation run, SwarmDto swarm, CancellationToken ct)
    {
        var config = swarm.Spec.CaConfig ??= new();
        config.ForceRotate++;
        (config.SigningCaCert, config.SigningCaKey) = (ReadPem(run, "--ca-cert"), ReadPem(run, "--ca-key"));
        if (run.Parse("--cert-expiry", DurationSyntax.ParseNanoseconds) is { } expiry)
            config.NodeCertExpiry = expiry;
        return run.Api.UpdateSwarmAsync(swarm, ct);
    }

    private static async Task<SwarmDto> WaitAsync(Invocation run, SwarmDto swarm, CancellationToken ct)
    {
        var shown = "";
        var poller = new Poller(run.Context.Clock, PollPeriod, line => Report(run, shown = line)) { Limit = WaitLimit };
        var isComplete = await poller.UntilAsync(async () =>
        {
            swarm = await run.Api.GetSwarmAsync(ct);
            if (swarm is { RootRotationInProgress: false, RootRotationPendingNodes: null or [] })
                return true;
            if (ProgressOf(swarm) != shown)
                Report(run, shown = ProgressOf(swarm));
            return false;
        }, ct);
        return isComplete ? swarm : throw new CliException(
            ExitCode.NotConverged, $"the CA rotation is not complete after {WaitLimit.TotalMinutes:0} minutes", shown,
            "It continues in the background. \"swarmnet doctor\" names the nodes that it is waiting for.");
    }

    private static async Task<string[]> DownNodesAsync(Invocation run, CancellationToken ct)
    {
        try
        {
            return
            [
                .. (await run.Api.ListNodesAsync(null, ct)).Where(node => node.Status.State == "down")
                    .Select(node => $"{node.Description.Hostname} (node {node.Id})"),
            ];
        }
        catch (CliException e)
        {
            run.Error.WriteLine($"Cannot list the nodes that the rotation skips because they are down: {e.Message}");
            return [];
        }
    }

    private static void ReportSkipped(Invocation run, string[] nodes)
    {
        if (nodes.Length == 0)
            return;
        run.Error.WriteLine($"Skipped while down: {string.Join(", ", nodes.Order(StringComparer.Ordinal))}");
        run.Error.WriteLine("These nodes get a new certificate when they return. If the old CA key may have been "
            + "stolen, remove them with \"swarmnet node rm --force\" and join them again.");
    }

    private static string ProgressOf(SwarmDto swarm) => swarm.RootRotationPendingNodes is { Count: > 0 } nodes
        ? $"Rotating the CA: waiting for {string.Join(", ", nodes.Take(MaxNamesShown))}"
            + (nodes.Count > MaxNamesShown ? " and others" : "")
        : "Rotating the CA";

    private static void Report(Invocation run, string line)
    {
        if (!run.IsOn("--quiet"))
            run.Error.WriteLine(line);
    }

    private static string? ReadPem(Invocation run, string flag)
    {
        if (run.Text(flag) is not { } path)
            return null;
        try
        {
            using var reader = new StreamReader(new MemoryStream(run.Context.ReadFile(path)));
            // An empty value would request a generated CA.
            return reader.ReadToEnd() is { Length: > 0 } text
                ? text
                : throw CliException.Usage("the file is empty", $"in {flag} {path}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"cannot read the file: {e.Message}", $"in {flag} {path}");
        }
    }
}
