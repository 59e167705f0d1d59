using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Plugins.Reviews;

/// <summary>Admission for containers of the Docker API, which are not created through a transaction.</summary>
internal static class ContainerAdmission
{
    /// <param name="oldSpec">for an update: the current host settings</param>
    /// <inheritdoc cref="PluginAdmission.RunAsync"/>
    public static async Task<(JsonObject Body, IReadOnlyList<string> Warnings)> RunAsync(
        HttpContext http, ManagerContext manager, string name, JsonObject body, JsonNode? oldSpec = null)
    {
        TextChecks.NoControls("name", name);
        body = ContainerFieldNames.Normalize(body, isCreation: oldSpec is null);
        var spec = oldSpec is null ? body : new JsonObject { ["HostConfig"] = body.DeepClone() };
        var admission = new PluginAdmission(manager);
        await admission.RunAsync(
            [new AdmissionReview("container", Namespaces.Default, name.TrimStart('/'), spec, oldSpec)],
            http.RequestAborted);
        return (body, admission.Warnings);
    }

    public static JsonNode WithWarnings(JsonNode response, IReadOnlyList<string> warnings)
    {
        if (warnings.Count > 0 && response is JsonObject fields)
            fields.Set("Warnings", fields.Texts("Warnings").Concat(warnings).ToJson());
        return response;
    }
}
