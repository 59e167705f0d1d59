using System.Text.Json.Serialization.Metadata;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

/// <summary>The facts about a route that the endpoint table lacks.</summary>
/// <param name="Route">method and pattern: <c>GET /hooks/{id}</c></param>
/// <param name="Id">the operation id, which generated clients use as a method name</param>
internal sealed record RouteRow(string Route, string Id, string Summary)
{
    public string Method => Route.Split(' ')[0];

    public string Path => Route.Split(' ')[1];

    public string? Description { get; init; }

    /// <summary>A parameter whose name occurs in the pattern is a path parameter; all others are in the query.</summary>
    public RouteParameter[] Parameters { get; init; } = [];

    public RouteBody? Request { get; init; }

    public RouteBody? Response { get; init; }

    public int[] Successes { get; init; } = [200];

    /// <summary>Omits the errors that any route can return, such as those for permissions and loss of quorum.</summary>
    public int[] Errors { get; init; } = [];

    public override string ToString() => Route;
}

internal sealed record RouteParameter(string Name, string Description, string Type = "string", bool Required = false);

/// <param name="Json">the type of the body; for other content types, the type of the JSON embedded in the body</param>
internal sealed record RouteBody(string ContentType, JsonTypeInfo? Json = null)
{
    public bool IsJson => ContentType == Respond.JsonType;

    public static RouteBody Of(JsonTypeInfo json) => new(Respond.JsonType, json);
}
