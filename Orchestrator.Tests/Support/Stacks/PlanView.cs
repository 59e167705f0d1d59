using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Stacks;
using Orchestrator.Contracts;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Tests.Support.Stacks;

/// <summary>A plan as Docker's clients would show it after its deployment.</summary>
internal static class PlanView
{
    public static JsonObject Of(StackPlan plan, string folder)
    {
        var services = new JsonObject();
        foreach (var service in plan.Services)
            services[service.Spec.Name!] = Seen(service);
        var networks = new JsonObject();
        foreach (var request in plan.Networks.Select(network => network.Spec).OfType<NetworkCreateDto>())
            networks[request.Name!] = JsonSerializer.SerializeToNode(request, WireJson.Default.NetworkCreateDto);
        var seen = new JsonObject
        {
            ["services"] = services,
            ["networks"] = networks,
            ["configs"] = Seen(plan.Configs, withData: true),
            ["secrets"] = Seen(plan.Secrets, withData: false),
        };
        return JsonNode.Parse(seen.ToJsonString().Replace(folder, "@DIR@", StringComparison.Ordinal))!.AsObject();
    }

    private static JsonNode Seen(PlannedService service)
    {
        var spec = ServiceSpecMapper.ToDto(SpecDefaults.Insert(ServiceSpecMapper.FromDto(service.Spec)));
        var seen = JsonSerializer.SerializeToNode(spec, WireJson.Default.ServiceSpecDto)!;
        var container = seen["TaskTemplate"]!["ContainerSpec"]!;
        // The recorded engine does not know it.
        container["Healthcheck"]?.AsObject().Remove("StartInterval");
        foreach (var reference in (container["Secrets"] as JsonArray ?? []).Concat(container["Configs"] as JsonArray ?? []))
            foreach (var id in new[] { "SecretID", "ConfigID" })
                reference!.AsObject().Remove(id);
        return seen;
    }

    private static JsonObject Seen(ImmutableArray<PlannedFile> files, bool withData)
    {
        var seen = new JsonObject();
        foreach (var request in files.Select(file => file.Request).OfType<TaskFileSpecDto>())
            seen[request.Name!] = JsonSerializer.SerializeToNode(
                withData ? request : request with { Data = null }, WireJson.Default.TaskFileSpecDto);
        return seen;
    }
}
