using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Service options through the CLI and a real API.</summary>
public sealed class ServiceOptionCommandTests
{
    private ApiHost _host = null!;

    private string Address => _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task Doctor_reports_unknown_labels_of_the_cluster()
    {
        var cluster = _host.State.Cluster!;
        var labels = StringMap.Empty.Add("swarmnet.overcomit", "1").Add("swarmnet.volume-failover", "true");
        await _host.ApplyAsync(Change.Update(cluster with { Spec = cluster.Spec with { Labels = labels } }));
        Assert.That(string.Join('\n', LabelDiagnosis.Of(_host.State).Select(finding => finding.Summary)), Is.EqualTo(
            "unknown cluster label swarmnet.overcomit. Did you mean swarmnet.overcommit?"));
    }

    [Test]
    public async Task A_new_probe_target_replaces_the_old_one_and_an_empty_value_removes_an_option()
    {
        await _host.CreateServiceAsync("web");
        await UpdateAsync("--ready-cmd", "true", "--ready-retries", "2", "--depends-on", "db", "--network-from", "db");
        Assert.That(await UpdateAsync("--ready-tcp", "80", "--depends-on", "", "--network-from", ""),
            Is.EqualTo("swarmnet.ready.retries=2 swarmnet.ready.tcp=80"));
        Assert.That(await UpdateAsync("--ready-http", "", "--exclusive=false"), Is.EqualTo("swarmnet.exclusive=false"));
    }

    /// <returns>the stored options</returns>
    private async Task<string> UpdateAsync(params string[] flags)
    {
        var outcome = await CliRun.RunAsync(["-H", Address, "service", "update", "-d", .. flags, "web"]);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return string.Join(' ', _host.State.ServiceNamed("web")!.Spec.Labels
            .Where(label => label.Key.StartsWith("swarmnet.", StringComparison.Ordinal)).Select(label => $"{label.Key}={label.Value}"));
    }
}
