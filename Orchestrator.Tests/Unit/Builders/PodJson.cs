using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Parts of service requests with pods, for <see cref="PrivilegeRig.Spec"/>.</summary>
internal static class PodJson
{
    public static string Pod(params string[] members) => $$""" "Pod":{"Containers":[{{string.Join(',', members)}}]} """;

    public static string Sidecar(string name, string container = "", string rest = "") => Of("sidecar", name, container, rest);

    public static string Init(string name, string container = "", string rest = "") => Of("init", name, container, rest);

    public static string Option(string name, string value) => $$""" "Options":{"swarmnet.{{name}}":"{{value}}"} """;

    public static string Volume(string name) => $$""" "Mounts":[{"Type":"volume","Source":"{{name}}","Target":"/data"}] """;

    public static string Scratch(string name, string options = "", string subpath = "") => $$"""
        "Mounts":[{"Type":"volume","Source":"{{name}}","Target":"/tmp",
        "VolumeOptions":{"Subpath":"{{subpath}}","DriverConfig":{"Name":"swarmnet.scratch","Options":{ {{options}} } } } }]
        """;

    /// <summary>The first container of the spec's pod.</summary>
    public static JsonNode FirstPodContainer(JsonNode spec) => spec["TaskTemplate"]!["Pod"]!["Containers"]![0]!;

    private static string Of(string kind, string name, string container, string rest) =>
        $$"""{"Name":"{{name}}","Kind":"{{kind}}","ContainerSpec":{"Image":"side:1"{{Comma(container)}} }{{Comma(rest)}} }""";

    private static string Comma(string members) => members.Length == 0 ? "" : "," + members;
}
