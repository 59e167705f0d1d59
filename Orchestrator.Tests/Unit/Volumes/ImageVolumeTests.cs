using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api.Tasks;
using Orchestrator.Manager.Api.Volumes;
using Orchestrator.Manager.Sessions;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class ImageVolumeTests
{
    [TestCase("/db", true, "linux/amd64")]
    [TestCase("/other", true, "linux/amd64", "linux/arm64")]
    [TestCase("/db/data", false, "linux/amd64")]
    public async Task Creating_a_service_warns_unless_a_mount_has_the_volumes_path(
        string target, bool warns, params string[] platforms)
    {
        await using var host = await ApiHost.StartManagerAsync();
        await using var registry = await RegistryServer.StartAsync();
        registry.MoreConfig = ""","Volumes":{"/db/data/":{}}""";
        var digest = registry.Push("db", "1", platforms);
        await host.GetAsync($"/distribution/{registry.Host}/db:1/json");

        var answer = await host.PostAsync("/services/create", $$"""
            { "Name": "db", "TaskTemplate": { "ContainerSpec": { "Image": "{{registry.Host}}/db:1@{{digest}}",
              "Mounts": [{ "Type": "volume", "Source": "data", "Target": "{{target}}" }] } } }
            """);

        Assert.That(answer.Status, Is.EqualTo(201), answer.Body);
        Assert.That(answer.Body.Contains("mount a named volume at /db/data"), Is.EqualTo(warns), answer.Body);
    }

    [Test]
    public void The_task_the_doctor_and_a_backup_name_the_volume_that_a_node_reports()
    {
        var cluster = new VolumeCluster();
        var task = cluster.Plane.Running(cluster.Create("db", VolumeCluster.Named("db"))).Single();
        var node = new TaskStory(cluster.AssignmentOf(task) with { StoredStatus = new() })
        {
            OnStart = container => container with { AnonymousVolumes = ["/db/data"] },
        };
        node.Run();
        var status = node.Status with { Timestamp = cluster.Plane.Now };
        var report = new ReportedStatus(task.NodeId!.Value, new() { TaskId = task.Id, Status = status });
        cluster.Plane.Apply([.. StatusDecision.Decide(cluster.State, [report], cluster.Plane.Now)]);

        var state = cluster.State;
        string?[] texts =
        [
            new TaskMapper(state).ToDto(state.Task(task.Id)!).Status.Notice,
            ImageVolumeDiagnosis.Of(state).Single().Fix,
            AnonymousVolumeWarnings.WarningOf(state, state.Volumes.Values.Single()),
        ];
        Assert.That(texts, Has.All.Contain("at /db/data itself (the mount at /db does not include it)"));
    }
}
