using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class PluginRouteRows
{
    private static readonly RouteParameter Name = new("name", "Name of the plugin.");

    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/plugins", "listPlugins", "List the plugins of all nodes")
        {
            Response = RouteBody.Of(PluginJson.Wire.IReadOnlyListClusterPluginDto),
        },
        new("GET /swarmnet/v1/plugins/{name}", "inspectPlugin", "Inspect a plugin")
        {
            Parameters = [Name], Response = RouteBody.Of(PluginJson.Wire.ClusterPluginDto), Errors = [400, 404],
        },
        Update("enable", "enablePlugin", "Enable or restart a plugin"),
        Update("set", "configurePlugin", "Change the settings of a plugin"),
        new("POST /swarmnet/v1/plugins/{name}/disable", "disablePlugin", "Disable a plugin")
        {
            Parameters = [Name], Successes = [204], Errors = [400, 404],
        },
    ];

    private static RouteRow Update(string action, string id, string summary) =>
        new($"POST /swarmnet/v1/plugins/{{name}}/{action}", id, summary)
        {
            Description = "An absent field is unchanged. The response does not wait for the plugin to start.",
            Parameters = [Name],
            Request = RouteBody.Of(PluginJson.Wire.PluginUpdateDto),
            Response = RouteBody.Of(PluginJson.Wire.PluginUpdateResponseDto),
            Errors = [400, 404, 409],
        };
}
