using System.Globalization;
using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Rendering;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Info;

internal static class InfoCommand
{
    public static CliCommand Build() => new("info", "Show information about this host and its cluster.", RunAsync)
    {
        Examples = ["swarmnet info", "swarmnet info --format '{{.Swarm.LocalNodeState}}'"],
        Flags = [Flag.Format("json, or a template like '{{.Swarm.NodeID}}'", "-f")],
    };

    private static async Task RunAsync(Invocation cli, CancellationToken ct)
    {
        var info = await cli.Api.InspectInfoAsync(ct);
        if (cli.Text("--format") is { Length: > 0 } format)
            SingleView.Write(cli.Out, info.Json, info.Schema, format);
        else
            Write(cli, info.Read());
    }

    private static void Write(Invocation cli, InfoDto info)
    {
        var text = new PrettyText(cli.Out);
        text.Line("Name", info.Name);
        text.Line("Server Version", info.ServerVersion);
        text.Line("Address", cli.Address.ToString());
        text.Line("Data Directory", info.DockerRootDir);
        text.Line("Operating System", info.OperatingSystem);
        text.Line("Kernel", info.KernelVersion);
        text.Line("Architecture", info.Architecture);
        text.Line("CPUs", info.NCpu.ToString(CultureInfo.InvariantCulture));
        text.Line("Memory", Amounts.OfBytes(info.MemTotal));
        WriteSwarm(text, info.Swarm);
        cli.Warn(info.Warnings);
    }

    private static void WriteSwarm(PrettyText text, SwarmInfoDto swarm)
    {
        text.Line("Cluster", swarm.LocalNodeState);
        text.Line("Error", swarm.Error, 1);
        text.Line("Node ID", swarm.NodeId, 1);
        text.Line("Node Address", swarm.NodeAddr, 1);
        if (swarm.LocalNodeState != "active")
            return;
        text.Line("Role", swarm.ControlAvailable ? "manager" : "worker", 1);
        text.Line("Cluster ID", swarm.Cluster?.Id, 1);
        if (swarm.ControlAvailable)
        {
            text.Line("Managers", swarm.Managers.ToString(CultureInfo.InvariantCulture), 1);
            text.Line("Quorum", swarm.Quorum is { } quorum ? QuorumLine.Of(quorum) : null, 1);
            text.Line("Nodes", swarm.Nodes.ToString(CultureInfo.InvariantCulture), 1);
            WriteHeartbeatSettings(text, swarm.Cluster?.Spec);
            text.Line("Log Retention", swarm.Cluster?.Spec?.Labels?.GetValueOrDefault(LabelNames.LogRetention), 1);
            text.Line("Log Archive Size", swarm.Cluster?.Spec?.Labels?.GetValueOrDefault(LabelNames.LogArchiveSize), 1);
            text.List("Address Pools", swarm.Cluster?.DefaultAddrPool, 1);
            if (swarm.Cluster is { DataPathPort: > 0 and var port })
                text.Line("Data Port", $"{Numbers.Text(port)}/udp", 1);
        }
        text.List("Manager Addresses", swarm.RemoteManagers?.Select(manager => manager.Addr), 1);
    }

    private static void WriteHeartbeatSettings(PrettyText text, SwarmSpecDto? spec)
    {
        if (spec?.Dispatcher is { HeartbeatPeriod: > 0 and var period })
            text.Line("Heartbeat", DurationSyntax.Format(period), 1);
        foreach (var (name, label) in ClusterLabels.HeartbeatTimeouts)
            text.Line(name, spec?.Labels?.GetValueOrDefault(label), 1);
    }
}
