using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Backups;

/// <summary>Service db has three members, a role probe and a dump policy.</summary>
internal sealed class SlotTemplateCommandTests
{
    private const string Template = "data-{{.Task.Slot}}";

    private CommandCluster _shop = null!;

    private StateSnapshot State => _shop.Cluster.State;

    [SetUp]
    public async Task StartAsync()
    {
        _shop = await CommandCluster.StartAsync();
        _shop.Host.Context.Manager = _shop.Host.Context.Manager! with { Streams = new ScriptedNodes(ListAsync) };
        await _shop.SucceedAsync("secret create restic /srv/shop/compose.yaml", "password");
        await _shop.SucceedAsync("service create -d --no-resolve-image --name db --replicas 3 "
            + $"--label swarmnet.primary.cmd=true --mount src={Template},dst=/d app");
        await _shop.SucceedAsync($"volume backup --repository /b --password-secret restic --command dump {Template}");
    }

    [TearDown]
    public async Task StopAsync() => await _shop.DisposeAsync();

    [Test]
    public async Task The_commands_keep_a_backslash_in_double_quotes()
    {
        await _shop.SucceedAsync(
            $"""volume backup --command 'dump "\r\$"' --restore-command 'load "\copy"' {Template}""");
        var settings = State.All(StoredKinds.BackupPolicies).Values.Single().Settings;
        Assert.That(settings.Command.Concat(settings.RestoreCommand), Is.EqualTo(["dump", @"\r$", "load", @"\copy"]));
    }

    [TestCase($"inspect {Template}")]
    [TestCase($"rm {Template}")]
    [TestCase("reset 'data-{{ .Task.Ordinal }}'")]
    [TestCase($"move {Template} c")]
    [TestCase($"restore -d --command load {Template}")]
    public async Task A_command_for_one_volume_names_those_of_the_template(string command) =>
        Assert.That((await _shop.RunAsync($"volume {command}")).Error, Does.Contain("data-1, data-2, data-3"));

    [TestCase($"restore -d {Template}")]
    [TestCase($"restore -d --from old-{Template} {Template}")]
    [TestCase("restore -d --command load data-2")]
    [TestCase("backup -d data-3")]
    public async Task The_command_runs_in_the_primary(string command)
    {
        await _shop.SucceedAsync($"volume backup --members one --restore-command load {Template}");
        await _shop.SucceedAsync($"volume backup --keep-last 1 {Template}");
        Assert.That((await _shop.RunAsync($"volume restore -d {Template}")).Error, Does.Contain("no task passes"));
        var task = State.Tasks.Values.Single(one => one.Slot == 2);
        _shop.Cluster.Plane.Apply(Change.Update(task with { Status = task.Status with { IsPrimary = true } }));
        foreach (var ofOneMember in (string[])["data-2", "--command load data-1"])
            Assert.That((await _shop.RunAsync($"volume restore -d {ofOneMember}")).Error, Does.Contain("all members"));

        await _shop.SucceedAsync($"volume {command}");
        _shop.Cluster.Plane.Apply([.. BackupPlanner.Decide(State, _shop.Cluster.Plane.Now, _ => false)]);
        var run = State.All(StoredKinds.BackupRuns).Values.Single();
        Assert.That((run.Volume, run.Replica!.Volume), Is.EqualTo((Template, "data-2")));
    }

    [Test]
    public async Task The_snapshots_of_all_readable_members_are_listed()
    {
        var outcome = await _shop.RunAsync($"volume snapshots {Template}");
        Assert.That(outcome.Out, Does.Match("11111111 .* data-1").And.Match("33333333 .* data-3"));
        Assert.That(outcome.Error, Does.Match("data-2 are not listed.*no repository"));
    }

    private static Task ListAsync(NodeId node, StreamRequest request, NodeStream stream)
    {
        var result = ((ResticStreamRequest)request).Host switch
        {
            [.., '2'] => new ResticResult { Error = "no repository" },
            [.., '-', var slot] => new ResticResult { Snapshots = [new() { Id = new string(slot, 64) }] },
            _ => new ResticResult(),
        };
        return ScriptedNodes.SendAsync(stream, new ResticReport { Result = result });
    }
}
