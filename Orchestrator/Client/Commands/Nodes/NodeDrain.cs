using System.Globalization;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Nodes;

/// <summary><c>node drain</c>, and the same part of <c>node update --availability drain</c>.</summary>
internal static class NodeDrain
{
    public const string Availability = "drain";
    public const string MoveVolumes = "--move-volumes";

    public static CliCommand Build() => new("node drain", "Move a node's tasks away, and wait until they have left.",
        async (cli, ct) =>
        {
            var deadline = cli.Parse("--deadline", DurationSyntax.ParseWithDays);
            var node = await NameSearch.NodeAsync(cli, cli.Arguments[0], ct);
            await ApplyAsync(
                cli, node, node.Spec with { Availability = Availability }, deadline, !cli.IsOn("--detach"), ct);
        })
    {
        Examples = ["swarmnet node drain --dry-run node2", "swarmnet node drain --move-volumes node2"],
        NameArgument = NodeClient.Kind,
        PlansFirstChange = true,
        Flags =
        [
            Flag.Switch(MoveVolumes, "Move volumes and project paths too; their tasks run until the data is copied"),
            Flag.Text("--deadline", "Stop remaining tasks after this time, even beyond --max-unavailable (default 1m, "
                + "which spares tasks with volumes and a budget, and jobs that may not be restarted)", "duration"),
            Flag.Switch("--detach", "Do not wait for the tasks to leave", "-d"),
            PlannedChange.Option,
        ],
    };

    /// <summary>A new value makes the managers retry the volumes that an earlier drain could not move.</summary>
    public static IReadOnlyDictionary<string, string> WithMoveRequest(
        IReadOnlyDictionary<string, string>? labels, DateTimeOffset now) =>
        KeyValues.With(labels, $"{LabelNames.MoveVolumes}={now.ToString("O", CultureInfo.InvariantCulture)}");

    /// <param name="deadline">nanoseconds</param>
    public static async Task ApplyAsync(
        Invocation cli, NodeDto node, NodeSpecDto spec, long? deadline, bool waits, CancellationToken ct)
    {
        var movesVolumes = cli.IsOn(MoveVolumes);
        if (deadline is { } time)
            spec.Labels = KeyValues.With(spec.Labels, $"{LabelNames.DrainDeadline}={DurationSyntax.Format(time)}");
        if (movesVolumes)
            spec.Labels = WithMoveRequest(spec.Labels, cli.Now);
        else if (node.Spec.Labels?.ContainsKey(LabelNames.MoveVolumes) == true)
            spec.Labels = KeyValues.Without(spec.Labels, [LabelNames.MoveVolumes]);
        var warnings = movesVolumes ? "" : await NodeVolumes.DrainWarningsAsync(cli, node.Id, ct);
        var pathWarnings = await cli.Api.PathWarningsAsync(node.Id, movesVolumes, ct);
        var deadlineWarnings = deadline is null ? "" : await NodeVolumes.DeadlineWarningsAsync(cli, node.Id, ct);
        if (warnings.Length > 0)
            warnings += $"To take the volumes along, add {MoveVolumes}.\n";
        warnings += pathWarnings + deadlineWarnings;
        if (cli.IsDryRun)
            cli.Error.Write(warnings); // the next call ends the command
        cli.Warn(await cli.Api.UpdateNodeAsync(node, spec, force: false, ct));
        cli.Error.Write(warnings);
        cli.Out.WriteLine(cli.Arguments[0]);
        if (!waits)
            return;
        var moves = new MoveWatcher(cli);
        if (movesVolumes && !await moves.FollowDrainAsync(node.Id, ct))
            throw new CliException(
                ExitCode.Failed, "some volumes have not moved, and their tasks stay on the node", null,
                $"Run the command again to retry, or without {MoveVolumes} to stop those tasks.");
        await DrainWatcher.WaitAsync(cli, node.Id, ct);
        // A task may write to its image's volume only when it stops, and that volume then moves too.
        await moves.FollowDrainAsync(node.Id, ct);
    }
}
