using System.Globalization;
using Orchestrator.Tests.Unit.Scheduling;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Service settings in lifecycle scenarios. For placement, see <see cref="StorySettings"/>.</summary>
internal static class LifecycleSettings
{
    public static ServiceSpec Apply(ServiceSpec spec, (string Key, string Value) setting)
    {
        var value = setting.Value;
        return setting.Key switch
        {
            "replicas" => spec with { Mode = spec.Mode with { Replicas = Count(value) } },
            "mode" => spec with { Mode = spec.Mode with { Kind = KindOf(value) } },
            "completions" => spec with { Mode = spec.Mode with { TotalCompletions = Count(value) } },
            "concurrent" => spec with { Mode = spec.Mode with { MaxConcurrent = Count(value) } },
            "hostname" => spec with { Template = spec.Template with { Container = spec.Template.Container with { Hostname = value } } },
            "force" => spec with { Template = spec.Template with { ForceUpdate = Count(value) } },
            "only" => spec with { Template = spec.Template with { Placement = new Placement { Constraints = [value] } } },
            "restart" => With(spec, policy => policy with { Condition = Enum.Parse<RestartCondition>(value, ignoreCase: true) }),
            "delay" => With(spec, policy => policy with { Delay = Seconds(value) }),
            "attempts" => With(spec, policy => policy with { MaxAttempts = Count(value) }),
            "window" => With(spec, policy => policy with { Window = Seconds(value) }),
            ['u', 'p', 'd', 'a', 't', 'e', '.', .. var name] =>
                spec with { Update = Apply(spec.Update ?? new UpdatePolicy(), name, value) },
            ['r', 'o', 'l', 'l', 'b', 'a', 'c', 'k', '.', .. var name] =>
                spec with { Rollback = Apply(spec.Rollback ?? new UpdatePolicy(), name, value) },
            "secret" => With(spec, new FileReference { Id = new FileId(value), Name = value }),
            "pinned" => With(spec, new FileReference { Id = new FileId(value), Name = value, IsPinned = true }),
            _ => StorySettings.Apply(spec, setting),
        };
    }

    private static UpdatePolicy Apply(UpdatePolicy policy, string name, string value) => name switch
    {
        "parallelism" => policy with { Parallelism = Count(value) },
        "delay" => policy with { Delay = Seconds(value) },
        "monitor" => policy with { Monitor = Seconds(value) },
        "ratio" => policy with { MaxFailureRatio = double.Parse(value, CultureInfo.InvariantCulture) },
        "action" => policy with { FailureAction = Enum.Parse<FailureAction>(value, ignoreCase: true) },
        "order" => policy with { Order = value == "start-first" ? UpdateOrder.StartFirst : UpdateOrder.StopFirst },
        var other => throw new FormatException($"an update has no setting '{other}'"),
    };

    private static ModeKind KindOf(string text) => text switch
    {
        "global" => ModeKind.Global,
        "job" => ModeKind.ReplicatedJob,
        "global-job" => ModeKind.GlobalJob,
        var other => throw new FormatException($"no such mode: '{other}'"),
    };

    private static ServiceSpec With(ServiceSpec spec, Func<RestartPolicy, RestartPolicy> change) =>
        spec with { Template = spec.Template with { Restart = change(spec.Template.Restart ?? new()) } };

    /// <summary>The scenario runner resolves the secret's version by name.</summary>
    private static ServiceSpec With(ServiceSpec spec, FileReference secret) => spec with
    {
        Template = spec.Template with { Container = spec.Template.Container with { Secrets = [secret] } },
    };

    private static ulong Count(string text) => ulong.Parse(text, CultureInfo.InvariantCulture);

    private static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));
}
