using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Plugins.Reviews;

/// <summary>A spec as admission plugins receive it. Pure.</summary>
/// <param name="Kind"><c>service</c> or <c>container</c></param>
/// <param name="Namespace">as users write it</param>
/// <param name="OldSpec">null for a new object</param>
internal sealed record AdmissionReview(string Kind, string Namespace, string Name, JsonNode Spec, JsonNode? OldSpec)
{
    public static IEnumerable<AdmissionReview> Of(StateSnapshot state, IEnumerable<Change> changes) => changes
        .Select(change => change.Value).OfType<Service>()
        .Select(service => OfService(state, state.Service(service.Id)?.Spec, service.Spec)).OfType<AdmissionReview>();

    /// <returns>null if the change only restarts the service, stops it, or rotates a secret or config</returns>
    public static AdmissionReview? OfService(StateSnapshot state, ServiceSpec? old, ServiceSpec next)
    {
        var (before, after) = (old is null ? null : Write(state, old), Write(state, next));
        var stopsOnly = old is { Mode.Kind: ModeKind.Replicated } && next.Mode.Replicas == 0
            && JsonNode.DeepEquals(Write(state, old with { Mode = old.Mode with { Replicas = 0 } }), after);
        return stopsOnly || JsonNode.DeepEquals(before, after)
            ? null
            : new AdmissionReview("service", Namespaces.FromStored(next.Namespace), next.Name, after, before);
    }

    public string ToJson(string user, bool isDryRun) => new JsonObject
    {
        ["kind"] = Kind,
        ["operation"] = OldSpec is null ? "create" : "update",
        ["dryRun"] = isDryRun,
        ["user"] = user,
        ["namespace"] = Namespace,
        ["name"] = Name,
        ["spec"] = Spec.DeepClone(),
        ["oldSpec"] = OldSpec?.DeepClone(),
    }.ToJsonString();

    /// <summary>Uses names, not IDs, so that a stack's preview (with no IDs yet) matches its deployment.</summary>
    private static JsonNode Write(StateSnapshot state, ServiceSpec spec)
    {
        var dto = ServiceSpecMapper.ToDto(SpecDefaults.Insert(spec with
        {
            Template = spec.Template with
            {
                ForceUpdate = 0,
                Networks =
                    [.. spec.Template.Networks.Select(one => one with { Network = NetworkName(state, one.Network) })],
            },
        }));
        var task = dto.TaskTemplate!;
        foreach (var container in (task.Pod?.Containers ?? []).Select(one => one.ContainerSpec)
            .Append(task.ContainerSpec))
            foreach (var file in (container?.Secrets ?? []).Concat<INamedFile>(container?.Configs ?? []))
                file.Id = null;
        return JsonSerializer.SerializeToNode(dto, WireJson.Default.ServiceSpecDto)!;
    }

    private static string NetworkName(StateSnapshot state, string target) => PredefinedNetworks.NameOf(target)
        ?? (Lookups.HasNetwork(state, target) ? Lookups.Network(state, target).Spec.Name : target);
}
