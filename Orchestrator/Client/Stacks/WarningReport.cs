namespace Orchestrator.Client.Stacks;

/// <summary>Groups the warnings of Compose files and manifests, and puts the most serious first. Pure.</summary>
internal static class WarningReport
{
    /// <summary>Keys and fields without which an application often fails, or is less isolated.</summary>
    private static readonly string[] Essential =
    [
        "build", "depends_on", "device_cgroup_rules", "devices", "external_links", "gpus", "ipc", "ipv4_address",
        "ipv6_address", "links", "network_mode", "pid", "post_start", "provider", "runtime", "security_opt",
        "use_api_socket", "userns_mode", "volume_driver",
        "activeDeadlineSeconds", "externalIPs", "imagePullSecrets", "loadBalancerIP", "serviceAccountToken",
    ];

    /// <summary>Keys and fields whose warnings rarely need any action.</summary>
    private static readonly string[] Incidental =
    [
        "annotations", "app_protocol", "attach", "credential_spec", "develop", "driver", "driver_opts", "expose",
        "isolation",
        "enableServiceLinks", "failedJobsHistoryLimit", "finalizers", "immutable", "revisionHistoryLimit",
        "successfulJobsHistoryLimit", "terminationMessagePath", "terminationMessagePolicy", "tolerations",
    ];

    private enum Consequence
    {
        ChangedBehavior,
        IgnoredSetting,
        Harmless,
    }

    public static IEnumerable<string> Lines(IEnumerable<ComposeProblem> warnings) => warnings
        .GroupBy(warning => (warning.Detail, Consequence: ConsequenceOf(warning)))
        .OrderBy(group => group.Key.Consequence)
        .SelectMany(group => Lines([.. group], maxListed: group.Key.Consequence == Consequence.Harmless ? 3 : 10));

    private static string[] Lines(ComposeProblem[] duplicates, int maxListed)
    {
        var first = duplicates[0];
        if (duplicates.Length == 1)
            return [first.ToString()];
        var count = duplicates.Length == 2
            ? "(and in 1 other place)"
            : $"(and in {duplicates.Length - 1} other places)";
        var text = first.Subject.Length == 0 ? $"{first.Text} {count}" : $"{first.Subject} {count}: {first.Detail}";
        var others = duplicates.Skip(1).Select(w => w.Subject.Length == 0 ? $"{w.Location}" : w.Subject).Distinct()
            .ToList();
        return
        [
            $"{first.Location}: warning: {text}",
            $"  also in {string.Join(", ", others.Take(maxListed))}{(others.Count > maxListed ? ", …" : "")}",
        ];
    }

    /// <summary>A warning that is not known to be less serious comes first.</summary>
    private static Consequence ConsequenceOf(ComposeProblem warning)
    {
        var key = warning.Subject.Split('.', ' ')[^1];
        if (Incidental.Contains(key) || warning.Detail.Contains("SELinux label", StringComparison.Ordinal))
            return Consequence.Harmless;
        return warning.Detail.Contains("has no effect", StringComparison.Ordinal) && !Essential.Contains(key)
            ? Consequence.IgnoredSetting
            : Consequence.ChangedBehavior;
    }
}
