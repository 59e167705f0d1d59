using System.Text.Json;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Plugins;

public sealed class EnginePluginListTests
{
    [Test]
    public async Task Volume_and_log_drivers_are_listed_by_node()
    {
        await using var daemon = await FakeDaemon.StartAsync();
        daemon.On("GET /nodes", """
            [{"ID":"2","Description":{"Hostname":"b","Engine":{"Plugins":[{"Type":"Log","Name":"loki:latest"},{"Type":"Network","Name":"host"}]}}},
             {"ID":"3","Description":{"Hostname":"c"}},
             {"ID":"1","Description":{"Hostname":"a","Engine":{"Plugins":[{"Type":"Volume","Name":"local"}]}}}]
            """);
        var outcome = await CliRun.RunAsync(daemon, "plugin", "ls", "--engine", "--format", "{{.Node}} {{.Type}} {{.Name}}");
        Assert.That(outcome.Out, Is.EqualTo("a Volume local\nb Log loki:latest\n"), outcome.Error);
    }

    [Test]
    public void Installed_plugins_of_the_engine_count_by_their_interfaces()
    {
        var plugins = JsonSerializer.Deserialize("""
            [{"Name":"loki:latest","Enabled":true,"Config":{"Interface":{"Types":["docker.logdriver/1.0"],"Socket":"loki.sock"}}},
             {"Name":"disk:1","Enabled":true,"Config":{"Interface":{"Types":["docker.authz/1.0","docker.volumedriver/1.0"]}}},
             {"Name":"bare","Enabled":true}]
            """, EngineJson.Default.ManagedPluginArray)!;
        Assert.That(plugins.SelectMany(plugin => plugin.Drivers()), Is.EqualTo((string[])["Log/loki:latest", "Volume/disk:1"]));
    }
}
