using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Tests.Unit.Deployments;

public sealed class SourceCommandsTests
{
    /// <summary>The form in which 0.7 has stored files. Each « » is a value that must be hidden.</summary>
    private const string Stored = """
        services:
          command:
            image: "app:${TAG}"
            command:
              - «redis-server»
              - «"--requirepass"»
              - "${PASSWORD}"
              - «"${PASSWORD:-hunter2}"»
              - «"a\": b\\"»
              - «key:value»
            entrypoint: ""
            pre_start:
              - command: «"migrate -phunter2"»
                user: root
              - user: app
                command:
                  - «hunter2»
            labels:
              command: visible
              test: visible
          "1.web":
            command: []
            entrypoint: null
            healthcheck:
              test:
                - CMD-SHELL
                - «"ping -a hunter2"»
              retries: 3
            deploy:
              labels:
                swarmnet.primary.cmd: «"check hunter2"»
                swarmnet.primary.interval: 2s
        ---
        spec:
          initContainers:
            - args:
                - «hunter2»
              name: setup
        metadata:
          annotations:
            swarmnet.backup.command: «"dump -phunter2"»

        """;

    [Test]
    public void Only_commands_are_hidden_and_plain_references_stay()
    {
        var parts = Stored.Split('«', '»');
        Assert.That(
            SourceCommands.Hide(string.Concat(parts)),
            Is.EqualTo(string.Concat(parts.Select((part, index) => index % 2 == 0 ? part : "\"<hidden>\""))));
    }

    [TestCase("swarmnet.pre-stop=hunter2", "\"swarmnet.pre-stop=<hidden>\"")]
    [TestCase("\"swarmnet.ready.cmd=${CHECK}\"", "\"swarmnet.ready.cmd=${CHECK}\"")]
    [TestCase("swarmnet.ready.tcp=80", "swarmnet.ready.tcp=80")]
    public void A_label_in_a_list_keeps_its_name(string item, string expected) =>
        Assert.That(SourceCommands.Hide($"labels:\n  - {item}\n"), Is.EqualTo($"labels:\n  - {expected}\n"));
}
