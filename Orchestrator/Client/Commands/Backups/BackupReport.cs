using Orchestrator.Client.Rendering;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Client.Commands.Backups;

/// <summary>The output of <c>volume backup --show</c>, and the backup column of <c>volume ls</c>.</summary>
internal static class BackupReport
{
    /// <param name="status">null without a policy</param>
    public static string Summary(BackupStatusDto? status, DateTimeOffset now)
    {
        if (status is null)
            return "";
        var age = status.LastBackup is { } last ? Ages.Ago(last, now) : "never";
        if (status.Overdue)
            return age + " (overdue)";
        return status.Error is null ? age : age + " (last attempt failed)";
    }

    /// <summary>When a restore last worked, and why that may no longer hold.</summary>
    /// <param name="status">null without a policy</param>
    public static string RestoreSummary(BackupStatusDto? status, DateTimeOffset now)
    {
        var caveat = status switch
        {
            { RestoreError: { } error } => $"test failed: {error}",
            { NotProven: { } reason } => $"not proven: {reason}",
            _ => null,
        };
        if (status?.LastRestore is not { } last)
            return caveat ?? "";
        return Ages.Ago(last, now) + (caveat is null ? "" : $"; {caveat}");
    }

    public static string ShortId(string? snapshot) => snapshot is null ? "" : snapshot[..Math.Min(8, snapshot.Length)];

    public static void Write(Invocation cli, BackupPolicyDto? policy, IReadOnlyList<BackupRunDto> runs, string volume)
    {
        if (policy is null && runs.Count == 0)
            throw new CliException(ExitCode.NotFound,
                $"{(volume.Length > 0 ? $"volume {volume}" : "the cluster state")} has no backup policy");
        if (policy is not null)
            Write(new PrettyText(cli.Out), policy, cli.Now);
        if (runs.Count == 0)
            return;
        cli.Out.WriteLine();
        Column<BackupRunDto>[] columns =
        [
            new("Volume", "VOLUME", run => run.Volume.Length > 0 ? run.Member ?? run.Volume : "(cluster)"),
            new("Operation", "OPERATION", run => run.Operation),
            new("Started", "STARTED", run => Ages.Ago(run.CreatedAt, cli.Now)),
            new("State", "STATE", run => run.Phase),
            new("Snapshot", "SNAPSHOT", run => ShortId(run.Snapshot)),
            new("Message", "MESSAGE", MessageOf),
        ];
        new ListView<BackupRunDto>(columns).Write(cli.Out, runs, format: null);
    }

    private static string MessageOf(BackupRunDto run)
    {
        var removed = run.Removed is { } snapshots ? $"deleted {string.Join(", ", snapshots.Select(s => s.Id))}" : null;
        string?[] parts = [run.Error ?? run.Waiting ?? run.Warning, run.Note, removed];
        return string.Join("; ", parts.OfType<string>());
    }

    private static string Quoted(IEnumerable<string> words) => string.Join(' ', words.Select(ShellWords.Quote));

    private static void Write(PrettyText text, BackupPolicyDto policy, DateTimeOffset now)
    {
        var repository = policy.Repository;
        (string Unit, int Count)[] keep =
        [
            ("last", policy.KeepLast), ("hourly", policy.KeepHourly), ("daily", policy.KeepDaily),
            ("weekly", policy.KeepWeekly), ("monthly", policy.KeepMonthly),
        ];
        var rules = string.Join(", ", keep.Where(rule => rule.Count > 0).Select(rule => $"{rule.Unit} {rule.Count}"));
        text.Line("Policy of", policy.Volume.Length > 0 ? policy.Volume : "the cluster state");
        text.Line("Stack", policy.Stack);
        text.Line("Repository", repository.Location);
        string?[] secrets = [repository.PasswordSecret, repository.AccessKeySecret, repository.SecretKeySecret];
        text.List("Secrets", secrets.OfType<string>());
        text.Line("Consistency", policy.Consistency);
        if ((policy.Dump ?? ReleasedPresets.NameOf(policy.Command, policy.RestoreCommand)) is { } preset)
            text.Line("Dump", preset);
        else
        {
            text.Line("Command", policy.Command is { } words ? Quoted(words) : null);
            text.Line("Restore command", policy.RestoreCommand is [_, ..] restore ? Quoted(restore) : null);
        }
        text.Line("Members", policy.Members == "one" ? "one that is ready" : null);
        text.Line("Max downtime", policy.MaxDowntime is { } limit ? DurationSyntax.Format(limit) : null);
        text.Line("Schedule", policy.Schedule is { } cron ? $"{cron} ({policy.TimeZone ?? "UTC"})" : "manual");
        text.Line("Keep", rules.Length > 0 ? rules : "all snapshots");
        if (policy.Status is [{ NextBackup: { } next }, ..])
            text.Line("Next backup", $"in {Ages.Describe(next - now).ToLowerInvariant()}");
        if (policy.LastCheck is { } check)
            text.Line("Last check", $"{Ages.Ago(check.Time, now)}: {check.Error ?? "intact"}");
        foreach (var status in policy.Status ?? [])
        {
            text.Line("Last backup",
                Summary(status, now) + (status.Volume == policy.Volume ? "" : $": {status.Volume}"));
            text.Line("Last restore", RestoreSummary(status, now));
        }
    }
}
