using Orchestrator.Client.Convergence;
using Orchestrator.Client.Rendering;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Backups;

/// <summary>Follows runs (backups and restores) until they end. They continue if the command is interrupted.</summary>
/// <param name="volume">empty for the cluster state</param>
internal sealed class BackupProgress(Invocation cli, string volume)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(30);

    private readonly bool _redraws = cli.Context is { ErrorIsTerminal: true, IsDumbTerminal: false };

    /// <summary>The IDs of the runs whose end has not been reported.</summary>
    private readonly HashSet<string> _pending = [];

    /// <summary>By run ID, the length of the warning that was printed. A restore only appends to its warning.</summary>
    private readonly Dictionary<string, int> _printedLengths = new(StringComparer.Ordinal);

    private IReadOnlyList<BackupRunDto> _lastPolled = [];
    private string _lastLine = "";
    private bool _hasFailed;

    public async Task<int> FollowAsync(BackupResponseDto started, CancellationToken ct)
    {
        foreach (var warning in started.Warnings)
            cli.Error.WriteLine($"Warning: {warning}.");
        if (cli.IsOn("--detach"))
        {
            cli.Out.WriteLine(volume.Length > 0 ? volume : "cluster");
            return ExitCode.Ok;
        }
        try
        {
            return await WaitAsync(started, ct);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested && started.Runs is [var run, ..])
        {
            cli.Error.WriteLine($"The {run.Operation} continues. To cancel it: swarmnet volume backup --cancel "
                + (volume.Length > 0 ? ShellWords.Quote(volume) : "--cluster"));
            throw;
        }
    }

    public async Task<int> WaitAsync(BackupResponseDto started, CancellationToken ct)
    {
        _lastPolled = started.Runs;
        _pending.UnionWith(started.Runs.Select(run => run.Id));
        var poller = new Poller(cli.Context.Clock, PollInterval, Note)
        {
            OutageWarnings = () => _lastPolled.SelectMany(OutageWarnings.Of),
        };
        await poller.UntilAsync(() => PollAsync(ct), ct);
        return _hasFailed ? ExitCode.Failed : ExitCode.Ok;
    }

    /// <summary>Cancels the runs. Waits for restores, whose messages report partial data and its undo.</summary>
    public async Task CancelAsync(CancellationToken ct)
    {
        _pending.UnionWith((await cli.Api.ListBackupRunsAsync(volume, ct))
            .Where(run => run.Operation == "restore" && !HasEnded(run)).Select(run => run.Id));
        await cli.Api.CancelBackupRunsAsync(volume, ct);
        var poller = new Poller(cli.Context.Clock, PollInterval, cli.Error.WriteLine) { Limit = CancelTimeout };
        if (_pending.Count > 0 && !await poller.UntilAsync(ReportEndedAsync, ct))
            cli.Error.WriteLine("Warning: the end of the restore is not confirmed. A dump may be partly restored.");

        async Task<bool> ReportEndedAsync()
        {
            foreach (var ended in (await cli.Api.ListBackupRunsAsync(volume, ct)).Where(HasEnded))
                if (_pending.Remove(ended.Id))
                    ShowMessages(ended);
            return _pending.Count == 0;
        }
    }

    /// <returns>whether all runs have ended</returns>
    private async Task<bool> PollAsync(CancellationToken ct)
    {
        _lastPolled = [.. (await cli.Api.ListBackupRunsAsync(volume, ct)).Where(run => _pending.Contains(run.Id))];
        EraseLine();
        if (_lastPolled.Count < _pending.Count)
            throw new CliException(ExitCode.Failed, "the run is gone, because its policy was removed");
        foreach (var ended in _lastPolled.Where(HasEnded))
            if (_pending.Remove(ended.Id))
                Report(ended);
        // A user may want to cancel a restore because of its warning, so that is not held back until the end.
        foreach (var restore in _lastPolled.Where(run => run.Operation == "restore" && _pending.Contains(run.Id)))
            ShowNewWarning(restore);
        // Shows the progress of one run, and prefers a run that is not waiting.
        var current = _lastPolled.Where(run => _pending.Contains(run.Id)).MinBy(run => run.Waiting is not null);
        if (current is not null)
            ShowProgress(current);
        return current is null;
    }

    private void EraseLine() => EscapingWriter.Bypass(cli.Error).Write(_redraws ? "\r\e[K" : "");

    private void Note(string line)
    {
        EraseLine();
        cli.Error.WriteLine(line);
    }

    private void ShowProgress(BackupRunDto run)
    {
        var line = TerminalText.EscapeLine($"{NameOf(run)}: {StepOf(run)}");
        if (_redraws)
            cli.Error.Write(Truncate(line + BarOf(run), cli.Context.TerminalSize().Width));
        else if (line != _lastLine)
            cli.Error.WriteLine(line);
        _lastLine = line;
    }

    private static bool HasEnded(BackupRunDto run) => run.Phase is BackupRunDto.Succeeded or BackupRunDto.Failed;

    private void ShowNewWarning(BackupRunDto run)
    {
        var printed = _printedLengths.GetValueOrDefault(run.Id);
        if (run.Warning is not { } warning || warning.Length <= printed)
            return;
        cli.Error.WriteLine($"Warning: {warning[printed..].TrimStart(';', ' ')}.");
        _printedLengths[run.Id] = warning.Length;
    }

    private void ShowMessages(BackupRunDto ended)
    {
        ShowNewWarning(ended);
        if (ended.Note is { } note)
            cli.Error.WriteLine($"{NameOf(ended)}: {note}");
    }

    private void Report(BackupRunDto ended)
    {
        ShowMessages(ended);
        if (ended.Phase == BackupRunDto.Failed)
        {
            new CliException(ExitCode.Failed, $"the {ended.Operation} of {NameOf(ended)} failed: {ended.Error}")
                .WriteTo(cli.Error);
            _hasFailed = true;
            return;
        }
        var downtime = ended.Downtime > 0
            ? FormattableString.Invariant($"; tasks were stopped for {ended.Downtime / 1e9:0.0} s")
            : "";
        cli.Error.WriteLine($"{NameOf(ended)}: {(ended.Operation == "restore" ? "restored" : "saved")} "
            + $"{Amounts.OfBytes(ended.BytesDone)}{(ended.Node is { } node ? $" on node {node}" : "")}{downtime}");
        if (ended.Member is { } replica)
            cli.Error.WriteLine($"{NameOf(ended)}: the command ran in the task of {replica}");
        if (ended.Together is { Count: > 0 } others)
            cli.Error.WriteLine($"{NameOf(ended)}: the {ended.Operation} included {string.Join(", ", others)}");
        foreach (var removed in ended.Removed ?? [])
            cli.Error.WriteLine(FormattableString.Invariant(
                $"{NameOf(ended)}: the retention deleted snapshot {removed.Id} of {removed.Time.UtcDateTime:u}"));
        cli.Out.WriteLine(BackupReport.ShortId(ended.Snapshot));
    }

    private static string NameOf(BackupRunDto run) => run.Volume.Length > 0 ? run.Volume : "the cluster state";

    private static string StepOf(BackupRunDto run) => run.Phase switch
    {
        _ when run.Waiting is { } reason => $"waiting: {reason}",
        "preparing" => "opening the repository",
        "precopying" => "uploading while the tasks run",
        "stopping" => "stopping the tasks",
        "saving" => "saving the snapshot",
        "pruning" => "removing old snapshots",
        "restoring" => "filling a new copy",
        "starting" => "starting the task on the new copy, without traffic",
        "switching" => "putting the restored files at their path",
        "importing" => "running the restore command",
        var other => other,
    };

    private static string BarOf(BackupRunDto run)
    {
        if (run.BytesDone == 0 || run.Phase is "stopping" or "pruning")
            return "";
        if (run.BytesTotal == 0)
            return $" {Amounts.OfBytes(run.BytesDone)}";
        var bar = TextFormat.ProgressBar(Math.Min(run.BytesDone, run.BytesTotal), run.BytesTotal);
        return $" {bar} {Amounts.OfBytes(run.BytesDone)} of {Amounts.OfBytes(run.BytesTotal)}";
    }

    private static string Truncate(string line, int width) => line[..Math.Clamp(width - 1, 0, line.Length)];
}
