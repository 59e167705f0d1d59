using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Tests.Unit.Engines;

internal sealed class SecretRedactionTests
{
    private static readonly string Label = new HiddenValues { Variables = ["A B"], Command = [1], Args = [1], InProbes = true }.ToLabel();

    private static JsonNode Inspected(string label) => JsonNode.Parse($$"""
        {"Path":"run","Args":["hunter2","-v","-phunter2"],"Config":{"Labels":{"swarmnet.hidden":"{{label}}"},
         "Env":["A B=x=hunter2","A=1"],"Entrypoint":["run","hunter2"],"Cmd":["-v","-phunter2"]} }
        """)!;

    [Test]
    public void Inspect_keeps_everything_but_the_secrets()
    {
        var container = Inspected(Label);
        container["State"] = JsonNode.Parse("""{"Health":{"Log":[{"Output":"hunter2"}]}}""");
        SecretRedaction.RedactInspected(container);
        Assert.That(container.ToJsonString(), Does.Not.Contain("hunter2"));
        Assert.That(string.Join('|', container.Texts("Args").Concat(container.Field("Config").Texts("Env"))),
            Is.EqualTo("<hidden>|-v|<hidden>|A B=<hidden>|A=1"));
    }

    [TestCase("")]
    [TestCase("args:-1 args:x command:99999999999 env: env:%")]
    public void A_label_that_names_nothing_changes_nothing(string label)
    {
        var container = Inspected(label);
        SecretRedaction.RedactInspected(container);
        Assert.That(JsonNode.DeepEquals(container, Inspected(label)));
    }

    [Test]
    public void Lists_events_and_execs_lose_their_arguments()
    {
        var listed = JsonNode.Parse($$"""{"Command":"run hunter2","Labels":{"swarmnet.hidden":"{{Label}}"} }""")!;
        var started = JsonNode.Parse(
            $$"""{"status":"exec_start: c hunter2","Action":"exec_start: c hunter2","Actor":{"Attributes":{"swarmnet.hidden":"{{Label}}"} } }""")!;
        var exec = JsonNode.Parse("""{"ProcessConfig":{"entrypoint":"c","arguments":["hunter2"]}}""")!;
        SecretRedaction.RedactListed(listed);
        SecretRedaction.RedactEvent(started);
        SecretRedaction.RedactExec(exec, Inspected(Label));
        Assert.That($"{listed}{started}{exec}", Does.Not.Contain("hunter2"));
        Assert.That((listed.Text("Command"), started.Text("Action")), Is.EqualTo(("run <hidden>", "exec_start: <hidden>")));
    }
}
