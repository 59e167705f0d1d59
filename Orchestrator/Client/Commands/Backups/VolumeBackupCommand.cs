using System.CommandLine;
using Orchestrator.Client.Commands.Recovery;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Backups;

/// <summary>Serves <c>volume backup</c>. An empty volume name means the cluster's own state. A slot template, such as
/// <c>db-{{.Task.Slot}}</c>, names one volume per replica (its members), like a volumeClaimTemplate.</summary>
internal static class VolumeBackupCommand
{
    private static readonly string[] Actions = ["--rm", "--show", "--cancel"];
    private static readonly string[] StartFlags = ["--detach", "--accept"];

    public static CliCommand Build() => new(
        "volume backup", "Back up a volume or host path with restic now, or set its policy with flags.", RunAsync)
    {
        Examples =
        [
            "swarmnet volume backup --repository /mnt/backups --password-secret restic --schedule @daily shop_data",
            "swarmnet volume backup --dump postgres shop_data",
            "swarmnet volume backup shop_data",
            "swarmnet volume backup --cluster --like shop_data --passphrase-file /root/passphrase",
        ],
        Usage = ArgumentSyntax.Optional("[VOLUME]"),
        Completes = VolumeClient.Kind,
        Flags =
        [
            .. PolicyFlags(),
            Flag.Switch("--cluster", "Select the cluster's own state instead of a volume"),
            Flag.Switch("--rm", "Remove the policy. The snapshots are kept"),
            Flag.Switch("--show", "Show the policy and the recent backups and restores"),
            Flag.Switch("--cancel", "Cancel the backup or restore in progress"),
            Flag.Switch("--accept", "Back up and accept a replaced volume's data, or create a vanished repository"),
            Flag.Switch("--detach", "Start the backup without waiting for it", "-d"),
        ],
    };

    private static Option[] PolicyFlags() =>
    [
        .. RepositoryFlags.Create(),
        Flag.Text("--schedule", "Cron expression, such as '30 2 * * *' or @daily; '' for manual backups only", "cron"),
        Flag.Text("--time-zone", "Time zone of the schedule (default UTC)", "zone"),
        Flag.Text("--consistency", "stop the tasks (default), run a dump command, or copy live", "stop|command|live"),
        Flag.Text(
            "--dump", "Dump and restore this database with the tools of its image", string.Join('|', DumpPreset.Names)),
        Flag.Text("--command", "Dump command that runs in the task and writes to standard output", "command"),
        Flag.Text("--restore-command", "Command that reads a dump from standard input; '' removes it", "command"),
        Flag.Switch("--restore-test", "Prove the dumps of --dump by loading them into a container (default true)"),
        Flag.Text("--members", "Dump all members of a slot template (default), or one that is ready", "all|one"),
        Flag.Text("--max-downtime", "Fail the backup if the tasks are stopped for longer (default 30m)", "duration"),
        Flag.Text("--keep-last", "Keep this many of the newest snapshots", "count"),
        Flag.Text("--keep-hourly", "Keep the last snapshot of this many hours", "count"),
        Flag.Text("--keep-daily", "Keep the last snapshot of this many days", "count"),
        Flag.Text("--keep-weekly", "Keep the last snapshot of this many weeks", "count"),
        Flag.Text("--keep-monthly", "Keep the last snapshot of this many months", "count"),
        Flag.Text("--like", "Copy the repository, schedule and retention of this volume's policy", "volume"),
        Flag.Text("--passphrase-file", "With --cluster: file with the passphrase that encrypts the state", "path"),
    ];

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var volume = RepositoryFlags.VolumeOrCluster(cli);
        switch (ChosenFlag(cli))
        {
            case null or "--detach" or "--accept":
                var started = await cli.Api.StartBackupAsync(volume, cli.IsOn("--accept"), ct);
                return await new BackupProgress(cli, volume).FollowAsync(started, ct);
            case "--show":
                BackupReport.Write(
                    cli, await FindAsync(cli, volume, ct), await cli.Api.ListBackupRunsAsync(volume, ct), volume);
                return ExitCode.Ok;
            case "--rm":
                await cli.Api.RemoveBackupPolicyAsync(volume, ct);
                break;
            case "--cancel":
                await new BackupProgress(cli, volume).CancelAsync(ct);
                break;
            default:
                await SetPolicyAsync(cli, volume, ct);
                break;
        }
        cli.Out.WriteLine(volume.Length > 0 ? volume : "cluster");
        return ExitCode.Ok;
    }

    /// <summary>The flags must be of one kind: one action, flags that start a backup, or policy settings.</summary>
    /// <returns>the first flag of the kind that was given; null without any flag</returns>
    private static string? ChosenFlag(Invocation cli)
    {
        string[] chosen =
        [
            .. Actions.Where(cli.IsOn), .. StartFlags.Where(cli.IsOn).Take(1),
            .. PolicyFlags().Select(flag => flag.Name).Where(cli.IsGiven).Take(1),
        ];
        return chosen is [var first, var second, ..]
            ? throw CliException.Usage($"{first} and {second} cannot be combined")
            : chosen.FirstOrDefault();
    }

    public static Task<BackupPolicyDto?> FindAsync(Invocation cli, string volume, CancellationToken ct) =>
        OptionalCall.TryAsync(() => cli.Api.GetBackupPolicyAsync(volume, ct), e => e.ExitCode == ExitCode.NotFound);

    private static async Task SetPolicyAsync(Invocation cli, string volume, CancellationToken ct)
    {
        var stored = await FindAsync(cli, volume, ct);
        var policy = await ApplyFlagsAsync(cli, volume, stored ?? new BackupPolicyDto(), ct);
        var isCluster = volume.Length == 0;
        if (cli.IsGiven("--passphrase-file") || (isCluster && stored is null))
            policy = policy with { Passphrase = Passphrase.ForNew(cli) };
        foreach (var warning in (await cli.Api.SetBackupPolicyAsync(volume, policy, ct)).Warnings)
            cli.Error.WriteLine($"Warning: {warning}.");
        if (stored is null)
            cli.Error.WriteLine($"Keep the repository's password{(isCluster ? " and the passphrase" : "")} "
                + "outside the cluster. To test the policy, run this command again without its flags.");
    }

    /// <returns>null for a command that no flag sets</returns>
    private static (IReadOnlyList<string>? Dump, IReadOnlyList<string>? Restore) CommandsOf(Invocation cli)
    {
        var restore = cli.Text("--restore-command") is { } text
            ? cli.Read("--restore-command", text, ShellWords.SplitPosix)
            : null;
        var command = RepositoryFlags.Command(cli);
        return cli.IsGiven("--dump") && (command ?? restore) is not null
            ? throw CliException.Usage("--dump replaces --command and --restore-command: remove either it or them")
            : (command, restore);
    }

    private static async Task<BackupPolicyDto> PolicyToCopyAsync(Invocation cli, string volume, CancellationToken ct)
    {
        if (await FindAsync(cli, volume, ct) is { } policy)
            return policy;
        var names = (await cli.Api.TryListBackupPoliciesAsync(ct) ?? []).Select(other => other.Volume);
        throw new CliException(ExitCode.NotFound, $"volume {volume} has no backup policy", "--like",
            Suggestions.WithStackPrefix(volume, names));
    }

    /// <summary>A setting without a flag keeps its old value. With <c>--like</c>, the repository, schedule and
    /// retention come from the other volume's policy instead.</summary>
    private static async Task<BackupPolicyDto> ApplyFlagsAsync(
        Invocation cli, string volume, BackupPolicyDto old, CancellationToken ct)
    {
        var like = cli.Text("--like");
        if (like is "")
            throw CliException.Usage("--like is empty");
        var basePolicy = like is null ? old : await PolicyToCopyAsync(cli, cli.VolumeName(like), ct);
        var dump = cli.Choice("--dump", DumpPreset.Names);
        var (command, restore) = CommandsOf(cli);
        var consistency = cli.Choice("--consistency", "stop", "command", "live")
            ?? (command is null && dump is null ? old.Consistency : "command");
        if (dump is not null && consistency != "command")
            throw CliException.Usage($"--dump cannot be combined with --consistency {consistency}: remove one of them");
        var schedule = cli.Text("--schedule") ?? basePolicy.Schedule;
        var members = cli.Choice("--members", "all", "one");
        // The manager keeps a stored command that the request omits. But a volume such as db-1 that only inherits the
        // policy of db-{{.Task.Slot}} has no stored command, so the inherited one must be sent.
        var hasOwnPolicy = old.Volume == volume;
        if (consistency == "command" && !hasOwnPolicy && dump is null)
            (command, restore) = (command ?? old.Command, restore ?? old.RestoreCommand);
        return new BackupPolicyDto
        {
            Repository = RepositoryFlags.Apply(cli, basePolicy.Repository),
            Consistency = consistency,
            Dump = dump,
            RestoreTest = cli.IsGiven("--restore-test") ? cli.IsOn("--restore-test") : old.RestoreTest,
            Command = command,
            RestoreCommand = restore,
            Members = members,
            MaxDowntime = cli.Parse("--max-downtime", DurationSyntax.ParseNanoseconds)
                ?? (consistency == "stop" ? old.MaxDowntime : null),
            Schedule = schedule,
            TimeZone = cli.Text("--time-zone") ?? (schedule is { Length: > 0 } ? basePolicy.TimeZone : null),
            KeepLast = Count("--keep-last") ?? basePolicy.KeepLast,
            KeepHourly = Count("--keep-hourly") ?? basePolicy.KeepHourly,
            KeepDaily = Count("--keep-daily") ?? basePolicy.KeepDaily,
            KeepWeekly = Count("--keep-weekly") ?? basePolicy.KeepWeekly,
            KeepMonthly = Count("--keep-monthly") ?? basePolicy.KeepMonthly,
        };

        int? Count(string flag) => cli.Count(flag) is { } count ? int.CreateSaturating(count) : null;
    }
}
