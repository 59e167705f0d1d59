using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>An update by a client that does not know all fields of the stored spec.</summary>
public sealed class NewerFieldsTests
{
    private const string Stored = """
        "OomScoreAdj": 100, "Healthcheck": {"Test": ["CMD", "true"], "StartInterval": 1000000000}, "Mounts": [
            {"Type": "tmpfs", "Target": "/run", "TmpfsOptions": {"Options": [["exec"], ["uid", "70"]]}},
            {"Type": "volume", "Source": "data", "Target": "/data", "VolumeOptions": {"Subpath": "a"}}]
        """;

    [TestCase("/v1.41", "/run", "{}", "exec,uid=70 a 100 1")]
    [TestCase("/v1.45", "/run", "null", "exec,uid=70  100 0")]
    [TestCase("/v1.41", "/run", """{"Options": []}""", " a 100 1")]
    [TestCase("/v1.41", "/other", "{}", " a 100 1")]
    [TestCase("/v1.46", "/run", "{}", "  0 0")]
    [TestCase("", "/run", "{}", "  0 0")]
    public async Task Only_the_fields_that_the_version_lacks_are_kept(string version, string target, string options, string expected)
    {
        await using var cluster = await CommandCluster.StartAsync();
        TestUsers.Expect(201, await cluster.Host.PostAsync("/services/create", SpecWith(Stored)));
        var sent = SpecWith($$"""
            "Healthcheck": {"Test": ["CMD", "true"]}, "Mounts": [
                {"Type": "tmpfs", "Target": "{{target}}", "TmpfsOptions": {{options}} },
                {"Type": "volume", "Source": "data", "Target": "/data", "VolumeOptions": {} }]
            """);

        TestUsers.Expect(200, await cluster.Host.PostAsync($"{version}/services/web/update?version={Web().Meta.Version}", sent));

        var container = Web().Spec.Template.Container;
        var (flags, subpath) = (container.Mounts[0].Tmpfs?.Flags, container.Mounts[1].Volume?.Subpath);
        Assert.That($"{flags} {subpath} {container.OomScoreAdj} {container.Health!.StartInterval.Seconds}", Is.EqualTo(expected));

        Service Web() => cluster.Cluster.State.Services.Values.Single();
    }

    private static string SpecWith(string fields) =>
        $$"""{"Name": "web", "TaskTemplate": {"ContainerSpec": {"Image": "web", {{fields}} } } }""";
}
