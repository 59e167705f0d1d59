using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Legacy;

/// <summary>Versions before 0.6 ignore <c>required: false</c> and most tmpfs options. A file with them must still
/// deploy there, so they take effect only after the upgrade.</summary>
internal static class LegacySettings
{
    /// <summary>Changes the plan's specs.</summary>
    public static async Task OmitAsync(Invocation cli, StackPlan plan, CancellationToken ct)
    {
        var specs = plan.Services.Select(service => service.Spec).Where(spec =>
            ServiceOptions.DependsOn.Read(spec.Labels).Any(dependency => dependency.IsOptional)
            || spec.Mounts().Any(mount => mount.TmpfsOptions?.Options is not null)).ToList();
        if (specs.Count == 0 || (await cli.Api.GetFeaturesAsync(ct)).ClusterFormat >= Formats.Version06)
            return;
        cli.Error.WriteLine("Warning: required: false, and tmpfs options other than size and mode, have no effect in "
            + $"{string.Join(", ", specs.Select(spec => spec.Name))}. Upgrade all managers, and deploy again.");
        specs.ForEach(Omit);
    }

    private static void Omit(ServiceSpecDto spec)
    {
        var dependencies = ServiceOptions.DependsOn.Read(spec.Labels).Select(item => item with { IsOptional = false });
        if (string.Join(',', dependencies) is { Length: > 0 } text)
            spec.Labels = spec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
                .SetItem(ServiceOptions.DependsOn.Label, text);
        foreach (var mount in spec.Mounts().Where(mount => mount.TmpfsOptions?.Options is not null))
            mount.TmpfsOptions = mount.TmpfsOptions is { SizeBytes: 0, Mode: 0 }
                ? null
                : mount.TmpfsOptions! with { Options = null };
    }
}
