using System.CommandLine;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>Flags that set <see cref="ServiceOptions"/> labels, except those in <see cref="ListFlags"/>.</summary>
internal static class OptionFlags
{
    private static IEnumerable<ServiceOption> Declared =>
        ServiceOptions.All.Where(option => option.Type.FlagKind != FlagKind.EditableList);

    public static IEnumerable<Option> Options() => Declared.Select(option => FlagOf(option).In(SectionOf(option)));

    /// <summary>The values that shell completion offers after a flag.</summary>
    public static string[] ChoicesOf(string flag) =>
        [.. Declared.Where(option => option.Flag == flag).SelectMany(option => option.Type.Choices)];

    public static void Apply(Invocation cli, ServiceSpecDto spec)
    {
        foreach (var probe in ProbeOptions.Kinds)
            RemoveReplacedProbe(cli, probe, spec);
        var before = AutoscaleOptions.Policy.Read(spec.Labels);
        foreach (var option in Declared)
            spec.Labels = Apply(cli, option, spec.Labels);
        // Removing min=0 also removes the scale-to-zero settings.
        if (before is { Min: 0 } && AutoscaleOptions.Policy.Read(spec.Labels) is not { Min: 0 })
            foreach (var option in ActivationOptions.All.Where(setting => !cli.Has(setting.Flag)))
                spec.Labels = With(spec.Labels, option, "");
        // Removing the query target also removes the query.
        if (cli.Has(AutoscaleOptions.Policy.Flag) && !cli.Has(AutoscaleOptions.Query.Flag)
            && AutoscaleOptions.Policy.Read(spec.Labels) is not { HasQuery: true })
            spec.Labels = With(spec.Labels, AutoscaleOptions.Query, "");
    }

    /// <returns>the same instance if the flag was not given</returns>
    public static IReadOnlyDictionary<string, string>? Apply(
        Invocation cli, ServiceOption option, IReadOnlyDictionary<string, string>? labels) =>
        cli.Has(option.Flag) ? With(labels, option, ValueOf(cli, option.Flag, option.Type)) : labels;

    /// <param name="value">an empty value removes the label</param>
    public static IReadOnlyDictionary<string, string>? With(
        IReadOnlyDictionary<string, string>? labels, ServiceOption option, string value) =>
        value.Length > 0
            ? KeyValues.With(labels, $"{option.Label}={value}")
            : KeyValues.Without(labels, [option.Label]);

    private static Option FlagOf(ServiceOption option)
    {
        var help = option.Default is null ? option.Help : $"{option.Help} (default {option.Default})";
        return option.Type.FlagKind switch
        {
            FlagKind.Switch => Flag.Switch(option.Flag, option.Default == "false" ? option.Help : help),
            FlagKind.List or FlagKind.EditableList => Flag.List(option.Flag, help, option.Type.Name),
            FlagKind.Value => Flag.Text(option.Flag, help, option.Type.Name),
        };
    }

    /// <summary>The help section, mostly by the flag's first word, so that a new option needs no entry here.</summary>
    public static FlagSection SectionOf(ServiceOption option) => option.Flag[2..].Split('-')[0] switch
    {
        _ when option.JobsOnly => FlagSection.Jobs,
        _ when ProbeOptions.IsProbeLabel(option.Label) => FlagSection.Health,
        "image" or "pull" => FlagSection.Image,
        "update" or "rollback" => FlagSection.Update,
        "restart" => FlagSection.Restart,
        "apparmor" or "pid" or "privileged" or "runtime" or "service" => FlagSection.Container,
        "cpu" or "memory" or "memswap" => FlagSection.Resources,
        "fs" or "run" or "expand" or "container" or "share" or "pre" => FlagSection.Container,
        "network" or "publish" or "balance" or "dns" or "allow" or "bandwidth" or "cloud" => FlagSection.Networking,
        "domain" or "http" => FlagSection.Http,
        "volume" or "volumes" or "single" => FlagSection.Storage,
        _ => FlagSection.Placement,
    };

    private static string ValueOf(Invocation cli, string flag, OptionType type) => type switch
    {
        { FlagKind: FlagKind.Switch } => cli.IsOn(flag) ? "true" : "false",
        { FlagKind: FlagKind.List } => string.Join(',', cli.ParseEach(flag, type.Normalize)),
        { Choices.IsEmpty: false } => cli.Choice(flag, [.. type.Choices])!,
        _ => cli.Read(flag, cli.Text(flag)!, type.Normalize),
    };

    /// <summary>A probe has one handler (target), such as HTTP. An empty value removes the whole probe.</summary>
    private static void RemoveReplacedProbe(Invocation cli, ProbeOptions probe, ServiceSpecDto spec)
    {
        var given = probe.Targets.Select(target => target.Flag).Where(cli.Has).ToArray();
        if (given.Length == 0)
            return;
        if (given.Length > 1)
            throw CliException.Usage($"{given[0]} and {given[1]} are mutually exclusive");
        var removed = cli.Text(given[0]) is "" ? probe.All : ReplacedBy(probe, given[0]);
        spec.Labels = KeyValues.Without(spec.Labels, [.. removed.Select(option => option.Label)]);
    }

    private static ImmutableArray<ServiceOption> ReplacedBy(ProbeOptions probe, string flag) =>
        flag == probe.Http.Flag ? [.. probe.Targets] : [.. probe.Targets, .. probe.HttpSettings];
}
