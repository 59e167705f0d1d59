using System.Text.Json.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Hides the values of environment variables, which are often passwords, from callers who may not update the
/// service. A caller who may update it must read them, because an update writes the whole spec.</summary>
internal static class VariableValues
{
    private const string Suffix = "=" + HiddenValues.Placeholder;

    private static readonly Permission Update = new(Verb.Update, "service");

    /// <summary>A writable web UI token updates services through commands. <see cref="ReadOnlySocket"/> filters the
    /// responses of its role itself.</summary>
    /// <param name="ns">as stored</param>
    public static bool AreVisible(Caller caller, string ns) => caller.Has(Update, Namespaces.FromStored(ns))
        || caller.Grants.Any(grant => grant.Role == AccessRole.WebUiEditor || grant.Role == AccessRole.ReadOnlySocket);

    /// <summary>Whether a diff is to have values. They are opt-in, because diffs end up in the logs of pipelines.
    /// </summary>
    /// <exception cref="ApiException">the caller may not read them</exception>
    public static bool AreRequested(HttpContext http)
    {
        var isRequested = http.Flag("showValues");
        if (isRequested)
            RequireVisible(Caller.Of(http));
        return isRequested;
    }

    /// <exception cref="ApiException">the caller may not read them</exception>
    public static void RequireVisible(Caller caller)
    {
        if (!AreVisible(caller, Namespaces.ToStored(caller.Namespace)))
            throw ApiException.Forbidden($"{caller.DenialMessage(Update)}: needed to show the values of variables");
    }

    /// <param name="entry"><c>NAME=value</c>, or a name without a value, which stays as it is</param>
    public static string Hide(string entry) => entry.Split('=', 2) is [var name, _] ? name + Suffix : entry;

    public static ServiceSpec ShownTo(Caller caller, ServiceSpec spec) =>
        AreVisible(caller, spec.Namespace) ? spec : spec with { Template = Hide(spec.Template) };

    /// <summary>Replaces placeholders with the stored values, for the dry run of a caller who has read the spec without
    /// them. The body is not validated yet, so its lists may contain null.</summary>
    public static void Restore(TaskSpecDto? sent, TaskTemplate stored)
    {
        DriverOptions.Restore(sent?.LogDriver, stored.LogDriver);
        RestoreIn(sent?.ContainerSpec, stored.Container);
        foreach (var container in (sent?.Pod?.Containers ?? []).OfType<PodContainerDto>())
            RestoreIn(container.ContainerSpec, stored.PodContainer(container.Name)?.Container);

        static void RestoreIn(ContainerSpecDto? container, ContainerSpec? existing)
        {
            foreach (var mount in (container?.Mounts ?? []).OfType<MountDto>())
                DriverOptions.Restore(
                    mount.VolumeOptions?.DriverConfig,
                    existing?.Mounts.FirstOrDefault(old => old.Target == mount.Target)?.Volume?.Driver);
            if (container?.Env is not { } entries || existing is null)
                return;
            var originals = existing.Env.ToLookup(Hide, StringComparer.Ordinal);
            container.Env = [.. entries.Select(entry => originals[entry].LastOrDefault(entry))];
        }
    }

    /// <summary><c>swarmnet apply</c> stores the manifest of a workload, with its variables, as a config.</summary>
    public static bool HidesData(Caller caller, Config config) =>
        config.Labels.GetValueOrDefault(AppliedLabels.Origin)?.Split('/')[0] is { } kind
        && AppliedLabels.WorkloadKinds.Contains(kind) && !AreVisible(caller, config.Namespace)
        && config.Data.Span.IndexOf("env"u8) >= 0;

    /// <summary>For an engine's inspection of a container. The sockets of tasks have their own rules.</summary>
    public static void HideInInspected(HttpContext http, JsonNode container)
    {
        if (!AreHiddenInEngines(http))
            return;
        DriverOptions.HideIn(container);
        if (container.Field("Config") is JsonObject config && config.Field("Env") is JsonArray)
            config.Set("Env", config.Texts("Env").Select(Hide).ToJson());
    }

    public static bool AreHiddenInEngines(HttpContext http) => RawConnection.KindOf(http) == ApiSocketKind.Daemon
        && !Caller.Of(http).Has(Update, Namespaces.All) && !Caller.Of(http).Has(new(Verb.Create, "container"));

    /// <summary>Keeps a spec that was read without values from replacing a password with the placeholder.</summary>
    /// <exception cref="ApiException">an entry that is not stored yet has the placeholder</exception>
    public static void RejectHidden(string field, ImmutableArray<string> entries, ImmutableArray<string> stored)
    {
        foreach (var entry in entries.Where(entry => entry.EndsWith(Suffix, StringComparison.Ordinal)))
            if (Hide(entry) == entry && !stored.Contains(entry))
                throw ApiException.Bad($"{field}: variable {entry[..^Suffix.Length]} has the placeholder "
                    + $"{HiddenValues.Placeholder} instead of its value: state the value, or read the original as a "
                    + "user who may update it");
    }

    private static TaskTemplate Hide(TaskTemplate template) => template with
    {
        Container = Hide(template.Container),
        LogDriver = DriverOptions.Hide(template.LogDriver),
        Pod = template.Pod is not { } pod ? null : pod with
        {
            Containers = [.. pod.Containers.Select(one => one with { Container = Hide(one.Container) })],
        },
    };

    private static ContainerSpec Hide(ContainerSpec container) => container with
    {
        Env = [.. container.Env.Select(Hide)], Mounts = [.. container.Mounts.Select(DriverOptions.Hide)],
    };
}
