using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Volumes;

internal static class VolumeMoveCommand
{
    public static CliCommand Build() => new(
        "volume move",
        "Move volumes or host paths, and their tasks, to another node. The data is copied while the tasks run, and "
        + "they stop only for the last changes. The old copy is kept.",
        RunAsync)
    {
        Examples =
        [
            "swarmnet volume move shop_data node3", "swarmnet volume move /srv/photos /srv/videos node3",
            "swarmnet volume move --cancel shop_data",
        ],
        Usage = ArgumentSyntax.AtLeast(1, "VOLUME... [NODE]"),
        Completes = VolumeClient.Kind,
        Flags =
        [
            Flag.Text("--from", "Node whose copy moves, if the volume has one copy per node", "node"),
            Flag.Switch("--detach", "Do not wait for the move to finish", "-d"),
            Flag.Switch("--cancel", "Cancel the volume's move, and keep its tasks on their node"),
        ],
    };

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var (name, cancels) = (cli.Arguments[0], cli.IsOn("--cancel"));
        if (cancels ? cli.Arguments.Count > 1 : cli.Arguments.Count == 1)
            throw CliException.Usage(cancels ? "--cancel takes only the volume's name" : "the target node is missing");
        var names = cli.Arguments.SkipLast(cancels ? 0 : 1).Select(cli.VolumeName).ToList();
        var move = cancels
            ? await cli.Api.CancelVolumeMoveAsync(names[0], cli.Text("--from"), ct)
            : await cli.Api.MoveVolumeAsync(names, cli.Arguments[^1], cli.Text("--from"), ct);
        if (move.Warning is not null)
            cli.Error.WriteLine($"Warning: {move.Warning}.");
        if (!cancels && move.Volumes.Except(names).ToList() is [_, ..] others)
            cli.Error.WriteLine($"These volumes move too, because they share tasks with {name}: "
                + string.Join(", ", others));
        if (!cli.IsOn("--detach"))
        {
            move = await FollowAsync(cli, name, move, ct);
            if (move.Phase != (cancels ? VolumeMoveDto.Cancelled : VolumeMoveDto.Completed))
                throw new CliException(ExitCode.Failed, MoveWatcher.Describe(move), null,
                    $"The volume is still on node {move.From}.");
            cli.Error.WriteLine(MoveWatcher.Describe(move));
            if (move.Message is not null) // the data has moved, but a task has not started on it yet
            {
                if (!cancels)
                    cli.Error.WriteLine($"To move the volume back: swarmnet volume move {name} {move.From}");
                return ExitCode.Failed;
            }
            if (!cancels && move.Volumes.Where(volume => !PathNames.IsHostPath(volume)).ToList() is [_, ..] volumes)
                cli.Error.WriteLine($"The old copy on node {move.From} is kept. To delete it: swarmnet volume rm "
                    + $"--stale {string.Join(' ', volumes)}");
        }
        foreach (var argument in cli.Arguments.Take(names.Count))
            cli.Out.WriteLine(argument);
        return ExitCode.Ok;
    }

    private static async Task<VolumeMoveDto> FollowAsync(
        Invocation cli, string name, VolumeMoveDto move, CancellationToken ct)
    {
        try
        {
            return await new MoveWatcher(cli).FollowAsync(move, ct);
        }
        catch (Exception e) when (e is OperationCanceledException or CliException)
        {
            cli.Error.WriteLine(
                $"The move continues: see swarmnet volume ls. To cancel it: swarmnet volume move --cancel {name}");
            throw;
        }
    }
}
