using System.Text.RegularExpressions;
using Orchestrator.Core.Options;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Lists the changed fields of service names and backup policies. Pure.</summary>
internal static partial class FieldChanges
{
    public static List<SpecChangeDto> Between(ServiceNameSpecDto before, ServiceNameSpecDto after) =>
        Between(Fields(before), Fields(after));

    public static List<SpecChangeDto> Between(BackupPolicyDto before, BackupPolicyDto after, bool showsValues) =>
        Between(Fields(before), Fields(after)).ConvertAll(change =>
            showsValues || change.Field is not ("command" or "restore-command") ? change : change with
            {
                Before = change.Before is null ? null : HiddenValues.Placeholder,
                After = change.After is null ? null : HiddenValues.Placeholder,
            });

    private static List<SpecChangeDto> Between(
        (string Name, string? Text)[] before, (string Name, string? Text)[] after) =>
    [
        .. from pair in before.Zip(after)
           where pair.First.Text != pair.Second.Text
           select new SpecChangeDto
           {
               Field = pair.First.Name, Before = Wire.OrNull(pair.First.Text ?? ""),
               After = Wire.OrNull(pair.Second.Text ?? ""),
           },
    ];

    private static (string Name, string? Text)[] Fields(ServiceNameSpecDto spec)
    {
        spec = ServiceNameRules.WithDefaults(spec);
        var ports = spec.Ports!.Select(port => $"{port.Name} {port.Port}:{port.TargetPort}/{port.Protocol}".Trim());
        return
        [
            (nameof(spec.DnsName), spec.DnsName), (nameof(spec.Network), spec.Network),
            (nameof(spec.Labels), string.Join(',', Wire.Strings(spec.Labels).Select(one => $"{one.Key}={one.Value}"))),
            (nameof(spec.Services), string.Join(", ", spec.Services!)), (nameof(spec.Ports), string.Join(", ", ports)),
            (nameof(spec.Headless), Text(spec.Headless)), (nameof(spec.PublishNotReady), Text(spec.PublishNotReady)),
            (nameof(spec.BySource), Text(spec.BySource)), (nameof(spec.ExternalName), spec.ExternalName),
        ];

        static string Text(bool value) => value ? "true" : "false";
    }

    private static (string Name, string? Text)[] Fields(BackupPolicyDto policy)
    {
        var repository = policy.Repository;
        var preset = Wire.OrNull(policy.Dump ?? "") ?? ReleasedPresets.NameOf(policy.Command, policy.RestoreCommand);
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
            ("restore-test", policy.RestoreTest == false ? "false" : null),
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
