using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Networks;

public sealed class PublishNotReadyTests
{
    [TestCase("true", AgentCapabilities.PublishNotReady, 201, "ID")]
    [TestCase("false", AgentCapabilities.None, 201, "ID")]
    [TestCase("true", AgentCapabilities.None, 503, "runs an older version")]
    [TestCase("yes", AgentCapabilities.PublishNotReady, 400, "expected true or false")]
    public async Task The_label_needs_a_valid_value_and_nodes_that_support_it(
        string value, AgentCapabilities abilities, int status, string text)
    {
        await using var host = await ApiHost.StartManagerAsync();
        var node = host.State.Node(FakeNode.Id)!;
        await host.ApplyAsync(Change.Update(node with
        {
            Description = node.Description with { Networking = new NodeNetworking(), Capabilities = abilities },
        }));
        var answer = await host.PostAsync("/services/create", $$"""
            { "Name": "etcd", "Labels": { "swarmnet.publish-not-ready": "{{value}}" },
              "TaskTemplate": { "ContainerSpec": { "Image": "i" } } }
            """);
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Body, Does.Contain(text));
    }
}
