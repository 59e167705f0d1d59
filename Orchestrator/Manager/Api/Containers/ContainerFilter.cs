using System.Text.Json.Nodes;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>The filters of <c>docker ps</c> that an engine cannot evaluate, because it knows neither tasks nor the
/// ports that a node forwards to them. Pure.</summary>
/// <exception cref="ApiException">a filter has an invalid value</exception>
internal sealed class ContainerFilter(ListFilters filters)
{
    public const string IsTask = "is-task";
    private const string Publish = "publish";
    private const string Expose = "expose";

    private readonly bool[] _taskValues = [.. filters[IsTask].Select(ParseBoolean)];

    /// <summary>As in Docker, a container needs one match among both port filters.</summary>
    private readonly PortFilter[] _ports =
    [
        .. filters[Publish].Select(value => ParsePorts(Publish, value)),
        .. filters[Expose].Select(value => ParsePorts(Expose, value)),
    ];

    /// <summary>The keys of the request that engines must not get.</summary>
    public string[] Keys => [.. filters.Keys.Where(key => key is IsTask or Publish or Expose)];

    /// <param name="listed">after <see cref="TaskFields.AddPortsToListed"/></param>
    public bool Matches(JsonNode listed)
    {
        var labels = listed.Field("Labels");
        var isTask = labels.Text(LabelNames.TaskId).Length > 0 || labels.Text(LabelNames.SwarmModeTaskId).Length > 0;
        if (_taskValues.Length > 0 && !_taskValues.Contains(isTask))
            return false;
        return _ports.Length == 0
            || listed.Field("Ports").Items().Any(port => _ports.Any(filter => filter.Matches(port)));
    }

    private static bool ParseBoolean(string value) => value switch
    {
        "true" or "1" => true,
        "false" or "0" => false,
        _ => throw ApiException.Bad($"invalid filter '{IsTask}={value}': expected true or false"),
    };

    private static PortFilter ParsePorts(string key, string value)
    {
        var parts = value.Split('/', 2);
        var protocol = parts is [_, { Length: > 0 } stated] ? stated : "tcp";
        if (protocol is not ("tcp" or "udp" or "sctp"))
            throw ApiException.Bad($"invalid filter '{key}={value}': the protocol must be tcp, udp or sctp");
        try
        {
            var range = PortRange.Parse(parts[0], "write 8080 or 8000-8080/udp");
            return new(key == Publish ? "PublicPort" : "PrivatePort", range, protocol);
        }
        catch (FormatException e)
        {
            throw ApiException.Bad($"invalid filter '{key}={value}': {e.Message}");
        }
    }

    private sealed record PortFilter(string Field, PortRange Range, string Protocol)
    {
        public bool Matches(JsonNode port) =>
            port.Text("Type") == Protocol && port.Number(Field) >= Range.First && port.Number(Field) <= Range.Last;
    }
}
