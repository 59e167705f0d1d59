using System.Text.RegularExpressions;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks.Backups;

/// <summary>Compares a declared backup policy with the stored one. Pure.</summary>
/// <param name="Current">null if the volume has no policy of its own</param>
internal sealed partial record BackupPolicyChange(
    BackupPolicyDto Desired, BackupPolicyDto? Current, SourceLocation Location)
{
    public string Volume => Desired.Volume;

    public bool IsChange => Current is null || Differences.Any();

    public IEnumerable<string> Differences => Current is null ? [] :
        from pair in Fields(Current).Zip(Fields(Desired))
        where pair.First.Text != pair.Second.Text
        select SpecChanges.Line(new() { Field = pair.First.Name, Before = pair.First.Text, After = pair.Second.Text });

    private static (string Name, string? Text)[] Fields(BackupPolicyDto policy)
    {
        var (repository, preset) = (policy.Repository, DumpPreset.NameOf(policy.Command, policy.RestoreCommand));
        var downtime = policy.MaxDowntime is { } limit ? DurationSyntax.Format(limit) : null;
        if (policy.Consistency == "stop")
            downtime ??= DurationSyntax.Format(BackupDefaults.MaxDowntime);
        return
        [
            ("stack", policy.Stack), ("repository", repository.Location),
            ("password-secret", repository.PasswordSecret), ("access-key-secret", repository.AccessKeySecret),
            ("secret-key-secret", repository.SecretKeySecret), ("region", repository.Region),
            ("repository-ca", repository.CaCertificates is { } pem ? Fingerprint(pem) : null),
            ("schedule", policy.Schedule), ("time-zone", policy.TimeZone), ("consistency", policy.Consistency),
            ("dump", preset), ("command", preset is null ? CommandText(policy.Command) : null),
            ("restore-command", preset is null ? CommandText(policy.RestoreCommand) : null),
            ("members", policy.Members), ("max-downtime", downtime),
            ("keep-last", Count(policy.KeepLast)), ("keep-hourly", Count(policy.KeepHourly)),
            ("keep-daily", Count(policy.KeepDaily)), ("keep-weekly", Count(policy.KeepWeekly)),
            ("keep-monthly", Count(policy.KeepMonthly)),
        ];

        static string? CommandText(IReadOnlyList<string>? command) =>
            command is [_, ..] ? string.Join(' ', command.Select(ShellWords.Quote)) : null;

        static string? Count(int count) => count > 0 ? $"{count}" : null;
    }

    /// <summary>Hashes only the certificates, because a manager drops other text and changes line breaks.</summary>
    private static string Fingerprint(string pem)
    {
        var content = Certificate().Matches(pem).SelectMany(match => match.Value).Where(c => !char.IsWhiteSpace(c));
        return $"{StableHash.Of(string.Concat(content)):x16}";
    }

    [GeneratedRegex("BEGIN CERTIFICATE-----[^-]*")]
    private static partial Regex Certificate();
}
