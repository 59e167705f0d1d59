using System.Globalization;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Volumes;

/// <summary>Shows the progress of volume moves between nodes: a bar on a terminal, else a line per change.</summary>
internal sealed class MoveWatcher(Invocation cli)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly ProgressPrinter _printer = ProgressPrinter.For(cli.Context);
    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private IReadOnlyList<VolumeMoveDto> _shown = [];

    public static string Describe(VolumeMoveDto move) => $"{string.Join(", ", move.Volumes)}: {StateOf(move)}";

    public static string StateOf(VolumeMoveDto move) => move.Phase switch
    {
        VolumeMoveDto.Copying when move.Pass > 1 =>
            $"copying changes to {move.To}, pass {move.Pass}, {Amounts.OfBytes(move.Bytes)} read",
        VolumeMoveDto.Copying =>
            $"copying to {move.To}, {Amounts.OfBytes(BytesCopied(move))} of {Amounts.OfBytes(move.TotalBytes)}",
        "stopping" => $"stopping the tasks on {move.From}",
        "finishing" => $"sending the last changes to {move.To}",
        "starting" => $"starting the tasks on {move.To}",
        VolumeMoveDto.Completed => $"moved {Amounts.OfBytes(move.TotalBytes)} from {move.From} to {move.To} in "
            + Seconds(move.EndedAt - move.CreatedAt)
            + (move.Message is null ? $", with {Seconds(move.EndedAt - move.StoppedAt)} of downtime" : ""),
        VolumeMoveDto.Failed => "the move failed",
        VolumeMoveDto.Cancelled => "the move was cancelled",
        _ => $"{move.Phase} to move to {move.To}",
    } + (move.Message is null ? "" : $": {move.Message}")
        + (move is { Phase: VolumeMoveDto.Completed, Note: { } note } ? $"; {note}" : "");

    /// <returns>whether all volumes have moved</returns>
    public async Task<bool> FollowDrainAsync(string node, CancellationToken ct)
    {
        var haveMoved = false;
        await NewPoller().UntilAsync(async () =>
        {
            var drain = await cli.Api.GetNodeVolumeMovesAsync(node, ct);
            foreach (var move in drain.Moves.Where(move => move.EndedAt is not null && _reported.Add(move.Id)))
                _printer.Note(Describe(move));
            var active = drain.Moves.Where(move => move.EndedAt is null).ToList();
            Show(active, drain.Remaining.Except(active.SelectMany(move => move.Volumes)).Count());
            haveMoved = HaveAllMoved(drain.Moves);
            return active.Count == 0 && drain.Remaining.Count == 0;
        }, ct);
        return haveMoved;
    }

    public async Task<VolumeMoveDto> FollowAsync(VolumeMoveDto move, CancellationToken ct)
    {
        if (move.EndedAt is not null)
            return move;
        Show([move]);
        await NewPoller().UntilAsync(async () =>
        {
            move = await cli.Api.GetVolumeMoveAsync(move.Id, ct);
            Show(move.EndedAt is null ? [move] : []);
            return move.EndedAt is not null;
        }, ct);
        return move;
    }

    /// <summary>Whether each volume has a completed move, possibly after failed attempts to other nodes.</summary>
    public static bool HaveAllMoved(IEnumerable<VolumeMoveDto> moves) => moves
        .SelectMany(move => move.Volumes, (move, volume) => (Volume: volume, move.Phase)).GroupBy(item => item.Volume)
        .All(attempts => attempts.Any(item => item.Phase == VolumeMoveDto.Completed));

    private Poller NewPoller() => new(cli.Context.Clock, PollInterval, _printer.Note)
    {
        OutageWarnings = () => _shown.SelectMany(OutageWarnings.Of),
    };

    private void Show(IReadOnlyList<VolumeMoveDto> moves, int queued = 0)
    {
        _shown = moves;
        var isTerminal = cli.Context is { ErrorIsTerminal: true, IsDumbTerminal: false };
        var width = isTerminal ? Math.Max(cli.Context.TerminalSize().Width - 1, 2) : int.MaxValue;
        var lines = moves.Select(move => (isTerminal ? ProgressBar(move) : "") + Describe(move))
            .Concat(queued > 0 ? [$"volumes waiting to move: {queued}"] : []);
        _printer.Show([.. lines.Select(line => line[..Math.Min(line.Length, width)])]);
    }

    private static long BytesCopied(VolumeMoveDto move) =>
        move.Pass > 1 || move.Phase is not (VolumeMoveDto.Copying or "preparing")
            ? move.TotalBytes
            : Math.Min(move.Bytes, move.TotalBytes);

    private static string ProgressBar(VolumeMoveDto move) =>
        TextFormat.ProgressBar(BytesCopied(move), Math.Max(move.TotalBytes, 1)) + " ";

    private static string Seconds(TimeSpan? time) =>
        Math.Max(time?.TotalSeconds ?? 0, 0).ToString("0.0", CultureInfo.InvariantCulture) + " s";
}
