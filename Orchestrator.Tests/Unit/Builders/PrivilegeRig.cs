using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Unit.Builders;

/// <summary>Short forms of service requests, for tests of permissions.</summary>
internal static class PrivilegeRig
{
    public const string Bind = """ "Mounts":[{"Type":"bind","Source":"/etc","Target":"/host"}] """;

    /// <summary>Each argument is a list of JSON members.</summary>
    public static string Spec(string name, string container = "", string task = "", string service = "") =>
        $$"""{"Name":"{{name}}"{{Comma(service)}},"TaskTemplate":{"ContainerSpec":{"Image":"app:1"{{Comma(container)}} }{{Comma(task)}} } }""";

    public static string Label(string name, string value) => $$""" "Labels":{"swarmnet.{{name}}":"{{value}}"} """;

    public static async Task<Service> CreateAsync(this ApiHost host, string spec)
    {
        var created = TestUsers.Expect(201, await host.PostAsync("/services/create", spec));
        return host.State.Service(new ServiceId((string)created.Json["ID"]!))!;
    }

    public static Task<Answer> CreateAsync(this TestUser user, string spec) => user.PostAsync("/services/create", spec);

    /// <summary>Reads the service, edits its spec and writes it back; a null user is the local administrator.</summary>
    public static async Task<Answer> EditAsync(this ApiHost host, TestUser? user, string name, Action<JsonNode> edit, string query = "")
    {
        var service = (await host.GetAsync($"/services/{name}")).Json;
        edit(service["Spec"]!);
        var (path, body) = ($"/services/{name}/update?version={service["Version"]!["Index"]}{query}", service["Spec"]!.ToJsonString());
        return await (user is null ? host.PostAsync(path, body) : user.PostAsync(path, body));
    }

    public static JsonObject Container(this JsonNode spec) => spec["TaskTemplate"]!["ContainerSpec"]!.AsObject();

    public static void Scale(JsonNode spec) => spec["Mode"] = JsonNode.Parse("""{"Replicated":{"Replicas":3}}""");

    public static void AssertDenied(Answer answer, string permission, string setting = "")
    {
        Assert.That(answer.Status, Is.EqualTo(403), answer.Body);
        Assert.That(answer.Message, Does.Contain($"\"{permission}\"").And.Contain(setting));
    }

    private static string Comma(string members) => members.Length == 0 ? "" : "," + members;
}
