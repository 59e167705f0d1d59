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

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        if (!cli.IsOn("--rotate") && RotationFlags.FirstOrDefault(cli.IsGiven) is { } flag)
            throw CliException.Usage($"{flag} requires --rotate");
        var swarm = await cli.Api.GetSwarmAsync(ct);
        if (cli.IsOn("--rotate"))
        {
            await StartAsync(cli, swarm, ct);
            var down = await DownNodesAsync(cli, ct);
            if (cli.IsOn("--detach"))
            {
                ReportSkipped(cli, down);
                return;
            }
            swarm = await WaitAsync(cli, swarm, ct);
            Report(cli, "The CA was rotated, and the join tokens have changed. Take a new backup.");
            ReportSkipped(cli, [.. down.Union(await DownNodesAsync(cli, ct))]);
        }
        else if (swarm.RootRotationInProgress)
            Report(cli, ProgressOf(swarm));
        cli.Out.WriteLine((swarm.TlsInfo.TrustRoot ?? "").TrimEnd('\n'));
    }

    private static Task StartAsync(Invocation cli, SwarmDto swarm, CancellationToken ct)
    {
        var config = swarm.Spec.CaConfig ??= new();
        config.ForceRotate++;
        (config.SigningCaCert, config.SigningCaKey) = (ReadPem(cli, "--ca-cert"), ReadPem(cli, "--ca-key"));
        if (cli.Parse("--cert-expiry", DurationSyntax.ParseWithDays) is { } expiry)
            config.NodeCertExpiry = expiry;
        return cli.Api.UpdateSwarmAsync(swarm, ct);
    }

    private static async Task<SwarmDto> WaitAsync(Invocation cli, SwarmDto swarm, CancellationToken ct)
    {
        var shown = "";
        var poller = new Poller(cli.Context.Clock, PollPeriod, line => Report(cli, shown = line)) { Limit = WaitLimit };
        var isComplete = await poller.UntilAsync(async () =>
        {
            swarm = await cli.Api.GetSwarmAsync(ct);
            if (swarm is { RootRotationInProgress: false, RootRotationPendingNodes: null or [] })
                return true;
            if (ProgressOf(swarm) != shown)
                Report(cli, shown = ProgressOf(swarm));
            return false;
        }, ct);
        return isComplete ? swarm : throw new CliException(
            ExitCode.NotConverged, $"the CA rotation is not complete after {WaitLimit.TotalMinutes:0} minutes", shown,
            "It continues in the background. \"swarmnet doctor\" names the nodes that it is waiting for.");
    }

    private static async Task<string[]> DownNodesAsync(Invocation cli, CancellationToken ct)
    {
        try
        {
            return
            [
                .. (await cli.Api.ListNodesAsync(null, ct)).Where(node => node.Status.State == "down")
                    .Select(node => $"{node.Description.Hostname} (node {node.Id})"),
            ];
        }
        catch (CliException e)
        {
            cli.Error.WriteLine($"Cannot list the nodes that the rotation skips because they are down: {e.Message}");
            return [];
        }
    }

    private static void ReportSkipped(Invocation cli, string[] nodes)
    {
        if (nodes.Length == 0)
            return;
        cli.Error.WriteLine($"Skipped while down: {string.Join(", ", nodes.Order(StringComparer.Ordinal))}");
        cli.Error.WriteLine("These nodes get a new certificate when they return. If the old CA key may have been "
            + "stolen, remove them with \"swarmnet node rm --force\" and join them again.");
    }

    private static string ProgressOf(SwarmDto swarm) => swarm.RootRotationPendingNodes is { Count: > 0 } nodes
        ? $"Rotating the CA: waiting for {string.Join(", ", nodes.Take(MaxNamesShown))}"
            + (nodes.Count > MaxNamesShown ? " and others" : "")
        : "Rotating the CA";

    private static void Report(Invocation cli, string line)
    {
        if (!cli.IsOn("--quiet"))
            cli.Error.WriteLine(line);
    }

    private static string? ReadPem(Invocation cli, string flag)
    {
        if (cli.Text(flag) is not { } path)
            return null;
        var text = UserFile.DecodeLeniently(
            UserFile.Read("the file", $"{flag} {path}", () => cli.Context.ReadFile(path)));
        // An empty value would request a generated CA.
        return text.Length > 0 ? text : throw CliException.Usage("the file is empty", $"in {flag} {path}");
    }
}
