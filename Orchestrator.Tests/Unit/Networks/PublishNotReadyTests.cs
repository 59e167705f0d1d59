namespace Orchestrator.Tests.Unit.Networks;

public sealed class PublishNotReadyTests
{
    [TestCase("true", 201, "ID")]
    [TestCase("false", 201, "ID")]
    [TestCase("yes", 400, "expected true or false")]
    public async Task The_label_needs_a_valid_value(string value, int status, string text)
    {
        await using var host = await ApiHost.StartManagerAsync();
        var answer = await host.PostAsync("/services/create", $$"""
            { "Name": "etcd", "Labels": { "swarmnet.publish-not-ready": "{{value}}" },
              "TaskTemplate": { "ContainerSpec": { "Image": "i" } } }
            """);
        Assert.That(answer.Status, Is.EqualTo(status), answer.Body);
        Assert.That(answer.Body, Does.Contain(text));
    }
}
