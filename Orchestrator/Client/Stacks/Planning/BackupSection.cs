using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads a backup policy whose keys are the flags of <c>volume backup</c>. A manager validates it.</summary>
/// <param name="secretOf">returns the cluster-side name of the secret that a key refers to</param>
/// <param name="certificatesOf">returns the PEM for the value of <c>repository-ca</c></param>
internal sealed class BackupSection(
    Section section, Func<string, string> secretOf, Func<string, string?> certificatesOf)
{
    public const string Key = "x-swarmnet-backup";
    public const string CertificatesKey = "repository-ca";

    /// <summary>The prefix of the keys in the annotations of a PersistentVolumeClaim.</summary>
    public const string Annotation = "swarmnet.backup";

    public static bool IsAnnotation(string key) => key.StartsWith(Annotation, StringComparison.Ordinal);

    public BackupPolicyDto Read(string volume, string stack)
    {
        var (command, restoreCommand) = (Command("command"), Command("restore-command"));
        var preset = Preset();
        if (preset is not null)
        {
            if (command.Count + restoreCommand.Count > 0)
                section.Error("dump replaces command and restore-command: remove either it or them");
            (command, restoreCommand) = (preset.Command, preset.RestoreCommand);
        }
        var policy = new BackupPolicyDto
        {
            Volume = SlotTemplates.Normalize(volume),
            Stack = stack,
            Repository = new BackupRepositoryDto
            {
                Location = Text("repository")?.TrimEnd('/') ?? "",
                PasswordSecret = Secret("password-secret") ?? "",
                AccessKeySecret = Secret("access-key-secret"),
                SecretKeySecret = Secret("secret-key-secret"),
                Region = Text("region"),
                CaCertificates = Text(CertificatesKey) is { } source ? certificatesOf(source) : null,
            },
            Dump = preset?.Name,
            // The next four are always sent, because a manager keeps the stored value of an omitted one.
            Command = command,
            RestoreCommand = restoreCommand,
            RestoreTest = Text("restore-test") is null || section.Flag("restore-test") != false,
            Members = Text("members") ?? "all",
            Consistency = Text("consistency") ?? (command.Count > 0 ? "command" : "stop"),
            MaxDowntime = Text("max-downtime") is null ? null : section.Duration("max-downtime"),
            Schedule = Text("schedule"),
            TimeZone = Text("time-zone"),
            KeepLast = Count("keep-last"),
            KeepHourly = Count("keep-hourly"),
            KeepDaily = Count("keep-daily"),
            KeepWeekly = Count("keep-weekly"),
            KeepMonthly = Count("keep-monthly"),
        };
        section.ReportUnknownKeys();
        if (policy.Repository is { Location: "" } or { PasswordSecret: "" })
            section.Error("repository and password-secret are required");
        return policy;
    }

    /// <summary>An empty value, as from an unset variable, counts as absent.</summary>
    private string? Text(string key) => section.Text(key)?.Trim() is { Length: > 0 } text ? text : null;

    private string? Secret(string key) => Text(key) is null ? null : secretOf(key);

    private int Count(string key) => Text(key) is null ? 0 : int.CreateSaturating(section.Integer(key) ?? 0);

    private DumpPreset? Preset()
    {
        var name = Text("dump");
        var preset = name is null ? null : DumpPreset.Find(name);
        if (name is not null && preset is null)
            section.Error("dump", $"\"{Excerpt.Of(name)}\": expected one of {string.Join(", ", DumpPreset.Names)}");
        return preset;
    }

    private IReadOnlyList<string> Command(string key) => section.Find(key) is YamlText
        ? section.Read(key, text => ShellWords.SplitPosix(text).ToImmutableArray()) ?? []
        : section.List(key) ?? [];
}
