using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Stacks;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>Service options through the CLI and a real API.</summary>
public sealed class ServiceOptionCommandTests
{
    private const string Warning = "web: unknown service label swarmnet.exclusiv has no effect. Did you mean swarmnet.exclusive?";

    private ApiHost _host = null!;

    private string Address => _host.Address.Replace("http:", "tcp:", StringComparison.Ordinal);

    [SetUp]
    public async Task StartAsync() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("create -d --no-resolve-image --name newweb -l swarmnet.exclusiv=true app")]
    [TestCase("create --dry-run --no-resolve-image --name newweb -l swarmnet.exclusiv=true app")]
    [TestCase("update -d --label-add swarmnet.exclusiv=true web")]
    [TestCase("update --dry-run --label-add swarmnet.exclusiv=true web")]
    public async Task Service_commands_warn_about_an_unknown_label(string line)
    {
        await _host.CreateServiceAsync("web");
        Assert.That((await CliRun.RunAsync(["-H", Address, "service", .. line.Split(' ')])).Error, Does.Contain(Warning));
    }

    [TestCase("--dry-run", 7)]
    [TestCase("--detach", 0)]
    public async Task Stack_deploy_warns_about_unknown_and_misplaced_labels(string flag, int exitCode)
    {
        var outcome = await new StackFolder(Address, """
            services:
              web:
                image: app
                labels: [swarmnet.priority=1]
                deploy:
                  labels: [swarmnet.exclusiv=true]
            """).RunAsync($"deploy {flag} --resolve-image never shop");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), outcome.Error);
        Assert.That(outcome.Out + outcome.Error, Does.Contain(Warning).And.Contain("container label swarmnet.priority has no effect"));
    }

    [Test]
    public async Task Doctor_reports_unknown_labels_of_the_cluster_and_of_services()
    {
        await _host.CreateServiceAsync("web");
        await UpdateAsync("--label-add", "swarmnet.exclusiv=true");
        var cluster = _host.State.Cluster!;
        var labels = StringMap.Empty.Add("swarmnet.overcomit", "1").Add("swarmnet.volume-failover", "true");
        await _host.ApplyAsync(Change.Update(cluster with { Spec = cluster.Spec with { Labels = labels } }));
        Assert.That(string.Join('\n', LabelDiagnosis.Of(_host.State).Select(finding => finding.Summary)), Is.EqualTo(
            "unknown cluster label swarmnet.overcomit has no effect. Did you mean swarmnet.overcommit?\n" + Warning));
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
