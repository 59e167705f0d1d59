using System.Text.RegularExpressions;
using Orchestrator.Control.Backups;
using Orchestrator.Control.Jobs;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Validates backup requests. Pure. An invalid value throws an <see cref="ApiException"/>.</summary>
/// <remarks>The API's "members" are database replicas. If they have the same data, one dump covers all.</remarks>
internal static partial class BackupRequests
{
    public const int MaxNameLength = 255;

    private const int MaxLocationLength = 1024;
    private const int MaxCommandLength = 8192;
    private const int MaxCertificatesLength = 32 * 1024;
    private const int MaxKept = 100_000;

    /// <returns>the volume's name, or the normalized slot template: a name with <c>{{.Task.Slot}}</c></returns>
    public static string VolumeName(string ns, string name)
    {
        name = SlotTemplates.Normalize(name);
        var nameOfFirstReplica = string.Join('1', name.Split(BackupPolicy.SlotTemplate, 2));
        if (name.Length > MaxNameLength || !NamePattern().IsMatch(nameOfFirstReplica))
            throw ApiException.Bad("invalid volume name: expected letters, digits, '_', '.' and '-'"
                + $", with {BackupPolicy.SlotTemplate} at most once");
        return EngineNames.ProblemOf(ns, name) is { } problem ? throw ApiException.Bad(problem) : name;
    }

    public static BackupRepository Repository(BackupRepositoryDto? dto)
    {
        if (dto is not { Location.Length: > 0 })
            throw ApiException.Bad("a repository is required (--repository)");
        var repository = new BackupRepository
        {
            Location = Location(dto.Location),
            PasswordSecret = dto.PasswordSecret is { Length: > 0 } password ? password
                : throw ApiException.Bad("a secret with the repository's password is required (--password-secret)"),
            AccessKeySecret = dto.AccessKeySecret ?? "",
            SecretKeySecret = dto.SecretKeySecret ?? "",
            Region = dto.Region ?? "",
            CaCertificates = Certificates(dto.CaCertificates ?? ""),
        };
        string[] s3Settings =
            [repository.AccessKeySecret, repository.SecretKeySecret, repository.Region, repository.CaCertificates];
        if (repository.IsFolder && s3Settings.Any(value => value.Length > 0))
            throw ApiException.Bad("access keys, a region and CA certificates apply only to an S3 repository");
        // Without keys, restic would try the node's own cloud identity.
        if (repository.Secrets().Contains(""))
            throw ApiException.Bad("an S3 repository requires secrets with its keys (--access-key-secret and "
                + "--secret-key-secret)");
        var region = repository.Region;
        return region.Length == 0 || (region.Length <= 64 && NamePattern().IsMatch(region))
            ? repository
            : throw ApiException.Bad("invalid region: expected a name such as eu-west-1");
    }

    public static BackupSettings Settings(BackupPolicyDto dto, string volume)
    {
        var command = Command(dto.Command);
        var consistency = dto.Consistency switch
        {
            null => command.IsEmpty ? BackupConsistency.Stop : BackupConsistency.Command,
            "stop" => BackupConsistency.Stop,
            "command" => BackupConsistency.Command,
            "live" => BackupConsistency.Live,
            _ => throw ApiException.Bad("invalid consistency: expected stop, command or live"),
        };
        CheckCombinations(dto, volume, hasCommand: !command.IsEmpty, consistency);
        var downtime = dto.MaxDowntime is { } limit ? TimeSpan.FromTicks(limit / 100) : BackupDefaults.MaxDowntime;
        if (dto.MaxDowntime is not null && consistency != BackupConsistency.Stop)
            throw ApiException.Bad("a downtime limit (--max-downtime) applies only to the consistency 'stop'");
        if (downtime < TimeSpan.FromSeconds(1) || downtime > BackupPlanner.PhaseTimeout)
            throw ApiException.Bad("the downtime limit (--max-downtime) must be from 1s to 24h");
        if (new[] { dto.KeepLast, dto.KeepHourly, dto.KeepDaily, dto.KeepWeekly, dto.KeepMonthly }
            .Any(count => count is < 0 or > MaxKept))
            throw ApiException.Bad($"the number of snapshots to keep must be from 0 to {MaxKept}");
        return new BackupSettings
        {
            Repository = Repository(dto.Repository),
            Consistency = consistency,
            Command = command,
            RestoreCommand = Command(dto.RestoreCommand),
            DumpsOneReplica = dto.Members == "one",
            MaxDowntime = downtime,
            Retention = new BackupRetention
            {
                Last = dto.KeepLast, Hourly = dto.KeepHourly, Daily = dto.KeepDaily, Weekly = dto.KeepWeekly,
                Monthly = dto.KeepMonthly,
            },
        };
    }

    public static void CheckSchedule(string cron, string zone, DateTimeOffset now)
    {
        TextChecks.NoControls("the schedule", cron + zone);
        if (cron.Length + zone.Length > MaxNameLength)
            throw ApiException.Bad($"the schedule is longer than {MaxNameLength} characters");
        if (cron.Length == 0 && zone.Length > 0)
            throw ApiException.Bad("a time zone requires a schedule (--schedule)");
        if (cron.Length == 0)
            return;
        if (!JobSchedule.TryParse(cron, zone, out var schedule, out var problem))
            throw ApiException.Bad(problem);
        if (schedule.NextAfter(now) is null)
            throw ApiException.Bad($"the schedule '{cron}' is never due");
    }

    public static ImmutableArray<string> Command(IReadOnlyList<string>? words)
    {
        ImmutableArray<string> command = [.. words ?? []];
        if (command is ["", ..] || command.Any(argument => argument is null))
            throw ApiException.Bad("the command has no program, or an argument is null");
        TextChecks.NoNul("the command", command);
        CommandValues.RejectHidden("the command", command);
        return command.Sum(argument => argument.Length + 1) <= MaxCommandLength
            ? command
            : throw ApiException.Bad($"the command is longer than {MaxCommandLength} characters");
    }

    public static string Snapshot(string? id) => id switch
    {
        null or "latest" => "",
        { Length: >= 4 and <= 64 } when id.All(char.IsAsciiHexDigitLower) => id,
        _ => throw ApiException.Bad("invalid snapshot: expected 'latest', or at least 4 hexadecimal digits of its ID"),
    };

    private static void CheckCombinations(
        BackupPolicyDto dto, string volume, bool hasCommand, BackupConsistency consistency)
    {
        var isCluster = volume.Length == 0;
        if (isCluster && (dto.Consistency is not null || hasCommand || dto.MaxDowntime is not null))
            throw ApiException.Bad("a consistency, a command and a downtime limit apply only to volumes");
        if (!isCluster && dto.Passphrase is not null)
            throw ApiException.Bad("a passphrase applies only to the cluster state");
        if (hasCommand != (consistency == BackupConsistency.Command))
            throw ApiException.Bad("a dump command (--command) and the consistency 'command' require each other");
        if (!hasCommand && dto.RestoreCommand is [_, ..])
            throw ApiException.Bad("a restore command (--restore-command) requires a dump command (--command)");
        if (dto.Members is not (null or "all" or "one"))
            throw ApiException.Bad("invalid members: expected all or one");
        if (dto.Members == "one" && (!hasCommand || !BackupPolicy.IsTemplate(volume)))
            throw ApiException.Bad("a backup of one member (--members one) requires a dump command (--command), and "
                + $"a volume name with {BackupPolicy.SlotTemplate}");
    }

    /// <summary>Error messages never include the location, because a URL may contain a password.</summary>
    private static string Location(string text)
    {
        var location = text.TrimEnd('/');
        if (location.Length > MaxLocationLength || location.Any(char.IsControl))
            throw ApiException.Bad($"the repository has a control character, or over {MaxLocationLength} characters");
        if (location.StartsWith('/'))
            return location.Split('/').Skip(1).Any(part => part is "" or "." or "..")
                ? throw ApiException.Bad("the repository's folder must not contain '.', '..' or '//'")
                : location;
        return S3Pattern().IsMatch(location) ? location : throw ApiException.Bad(
            "invalid repository: expected an absolute folder, or s3:https://HOST[:PORT]/BUCKET[/PREFIX] without "
            + "credentials. restic's other backends are not supported");
    }

    private static string Certificates(string pem) => pem.Length switch
    {
        0 => "",
        <= MaxCertificatesLength when PemCertificates.Extract(pem) is { } certificates => certificates,
        _ => throw ApiException.Bad(
            $"invalid CA certificates: expected PEM of up to {MaxCertificatesLength / 1024} KiB"),
    };

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9_.-]*\z")]
    private static partial Regex NamePattern();

    [GeneratedRegex(@"^s3:(https?://)?([A-Za-z0-9.-]+|\[[0-9A-Fa-f:]+\])(:[0-9]{1,5})?"
        + @"(/[A-Za-z0-9_=+-][A-Za-z0-9_.=+-]*)+\z")]
    private static partial Regex S3Pattern();
}
