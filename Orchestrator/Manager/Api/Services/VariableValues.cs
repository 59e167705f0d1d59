using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Hides the values of environment variables, which are often passwords, from callers who may not update the
/// service. A caller who may update it must read them, because an update writes the whole spec. The same rule covers
/// <see cref="CommandValues"/> and <see cref="DriverOptions"/>.</summary>
internal static class VariableValues
{
    private const string Suffix = "=" + HiddenValues.Placeholder;

    private static readonly Permission Update = new(Verb.Update, "service");

    /// <summary>The text of a workload without any of these has no values to hide.</summary>
    private static readonly SearchValues<string> WorkloadKeys = SearchValues.Create(
        [
            "env", "command", "args", "httpGet",
            .. ServiceOptions.All.Where(option => option.IsConfidential).Select(option => option.Label),
        ],
        StringComparison.Ordinal);

    /// <summary>A writable web UI token updates services through commands.</summary>
    /// <param name="ns">as stored</param>
    public static bool AreVisible(Caller caller, string ns) => caller.Has(Update, Namespaces.FromStored(ns))
        || caller.Grants.Any(grant => grant.Role == AccessRole.WebUiEditor);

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
            throw ApiException.Forbidden($"{caller.DenialMessage(Update)}: needed to show the values of variables "
                + "and commands");
    }

    /// <param name="entry"><c>NAME=value</c>, or a name without a value, which stays as it is</param>
    public static string Hide(string entry) => entry.Split('=', 2) is [var name, _] ? name + Suffix : entry;

    public static ServiceSpec ShownTo(Caller caller, ServiceSpec spec) =>
        AreVisible(caller, spec.Namespace)
            ? spec
            : spec with { Labels = CommandValues.Hide(spec.Labels), Template = Hide(spec.Template) };

    /// <summary>For a filter, which must not confirm a guess of a hidden value.</summary>
    public static ImmutableSortedDictionary<string, string> LabelsShownTo(Caller caller, ServiceSpec spec) =>
        AreVisible(caller, spec.Namespace) ? spec.Labels : CommandValues.Hide(spec.Labels);

    /// <summary>A caller who may update a policy must read its commands too.</summary>
    public static BackupPolicyDto ShownTo(Caller caller, BackupPolicyDto policy) =>
        AreVisible(caller, Namespaces.ToStored(caller.Namespace)) || caller.Has(new(Verb.Update, "volume-backup"))
            ? policy
            : CommandValues.Hide(policy);

    /// <summary>Replaces placeholders with the stored values, for the dry run of a caller who has read the spec without
    /// them. The body is not validated yet, so its lists may contain null.</summary>
    public static void Restore(ServiceSpecDto spec, ServiceSpec storedSpec)
    {
        var (sent, stored) = (spec.TaskTemplate, storedSpec.Template);
        spec.Labels = CommandValues.Restore(spec.Labels, storedSpec.Labels);
        DriverOptions.Restore(sent?.LogDriver, stored.LogDriver);
        RestoreIn(sent?.ContainerSpec, stored.Container);
        foreach (var container in (sent?.Pod?.Containers ?? []).OfType<PodContainerDto>())
        {
            var existing = stored.PodContainer(container.Name);
            container.Options = CommandValues.Restore(container.Options, existing?.Options ?? StringMap.Empty);
            RestoreIn(container.ContainerSpec, existing?.Container);
        }

        static void RestoreIn(ContainerSpecDto? container, ContainerSpec? existing)
        {
            foreach (var mount in (container?.Mounts ?? []).OfType<MountDto>())
                DriverOptions.Restore(
                    mount.VolumeOptions?.DriverConfig,
                    existing?.Mounts.FirstOrDefault(old => old.Target == mount.Target)?.Volume?.Driver);
            if (container is null || existing is null)
                return;
            CommandValues.Restore(container, existing);
            var originals = existing.Env.ToLookup(Hide, StringComparer.Ordinal);
            container.Env = container.Env?.Select(entry => originals[entry].LastOrDefault(entry)).ToList();
        }
    }

    /// <summary><c>swarmnet apply</c> stores a manifest, with its variables and commands, as a config.</summary>
    public static bool HidesData(Caller caller, Config config) =>
        config.Labels.GetValueOrDefault(AppliedLabels.Origin)?.Split('/')[0] is { } kind
        && !AreVisible(caller, config.Namespace)
        && (AppliedLabels.WorkloadKinds.Contains(kind)
            ? Encoding.UTF8.GetString(config.Data.Span).AsSpan().ContainsAny(WorkloadKeys)
            : kind == "PersistentVolumeClaim" && config.Data.Span.IndexOf("command"u8) >= 0);

    /// <summary>For an engine's inspection of a container. The sockets of tasks have their own rules.</summary>
    public static void HideInInspected(HttpContext http, JsonNode container)
    {
        if (EngineCommands.AreHidden(http))
            EngineCommands.HideInInspected(container);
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
            Containers =
            [
                .. pod.Containers.Select(
                    one => one with { Container = Hide(one.Container), Options = CommandValues.Hide(one.Options) }),
            ],
        },
    };

    private static ContainerSpec Hide(ContainerSpec container) => CommandValues.Hide(container) with
    {
        Env = [.. container.Env.Select(Hide)], Mounts = [.. container.Mounts.Select(DriverOptions.Hide)],
    };
}
