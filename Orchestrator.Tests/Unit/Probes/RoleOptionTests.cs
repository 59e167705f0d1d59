using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Probes;

public sealed class RoleOptionTests
{
    [TestCase("Replicated", 201, "ID")]
    [TestCase("ReplicatedJob", 400, "requires mode replicated or global")]
    public async Task The_probe_is_refused_for_jobs(string mode, int status, string text)
    {
        await using var host = await ApiHost.StartManagerAsync();
        var answer = await host.PostAsync("/services/create", $$"""
            { "Name": "db", "Labels": { "swarmnet.primary.tcp": "80" }, "Mode": { "{{mode}}": {} },
              "TaskTemplate": { "ContainerSpec": { "Image": "i" } } }
            """);
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Body, Does.Contain(text));
    }

    [Test]
    public void A_sidecar_does_not_inherit_the_probe()
    {
        var sidecar = new PodContainer { Name = "proxy", Container = new() { Image = "i" } };
        Assert.That(PerContainerOptions.LabelsOf(StringMap.Empty.Add("swarmnet.primary.tcp", "80"), sidecar), Is.Empty);
    }
}
