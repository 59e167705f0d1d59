using Orchestrator.Tests.Support.Runtime.Docker;
using Orchestrator.Tests.Unit.Tasks;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

/// <summary>Each engine call delays the start of many replicas.</summary>
internal sealed class StartCallTests
{
    private const string Pinned = "app:1@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";

    private static readonly Mount Data = new() { Type = MountType.Volume, Source = "data", Target = "/data" };

    [TestCase(Pinned, 1), TestCase("app:1", 8)]
    public async Task Replicas_share_the_inspection_of_an_immutable_image(string image, int inspections)
    {
        await using var engine = await FakeEngine.StartAsync(http => http.Json("""{"Id":"i1","Config":{"Volumes":{"/data":{}}}}"""));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var volumes = await Task.WhenAll(Enumerable.Range(0, 8).Select(
            slot => runtime.ReadImageVolumesAsync(RuntimeTasks.Task($"t{slot}", new() { Image = image }), default)));
        Assert.That(volumes.Select(paths => paths.Single()), Is.All.EqualTo("/data"));
        Assert.That(engine.Requests.Count(request => request.Contains("/images/", StringComparison.Ordinal)), Is.EqualTo(inspections));
    }

    [TestCase(Pinned, null, "", false), TestCase(Pinned, null, "NONE", false), TestCase("app:1", "NONE", "CMD", false)]
    [TestCase(Pinned, null, "CMD", true), TestCase(Pinned, "CMD", "", true), TestCase("app:1", null, "", true)]
    public async Task New_volumes_are_looked_for_only_if_there_may_be_a_health_check(string image, string? stated, string ofImage, bool looks)
    {
        var config = ofImage.Length == 0 ? "{}" : $$"""{"Healthcheck":{"Test":["{{ofImage}}"]} }""";
        await using var engine = await FakeEngine.StartAsync(http => http.Json($$"""{"Id":"c1","Config":{{config}} }"""));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var task = RuntimeTasks.Task("t1", new() { Image = image, Mounts = [Data], Health = stated is null ? null : new() { Test = [stated] } });
        await runtime.PrepareAsync(task, default);
        var withoutGrace = CountVolumeCalls();
        await runtime.PrepareAsync(task with { StartGrace = new() }, default);
        Assert.That(CountVolumeCalls() > 2 * withoutGrace, Is.EqualTo(looks));

        int CountVolumeCalls() => engine.Requests.Count(request => request.Contains("/volumes/", StringComparison.Ordinal));
    }

    [Test]
    public async Task A_container_that_the_runtime_has_inspected_is_not_inspected_again([Values] bool isInspected)
    {
        await using var rig = await new WorkerRig().StartAsync();
        (rig.Runtime.InspectsCreated, rig.Runtime.Facts) = (isInspected, new() { Image = "db" });
        // A complete set would start a resync, whose listing may cause an inspection.
        rig.Worker.Apply(new AssignmentSet { Put = [Assignments.Writer() with { Desired = TaskState.Ready }] });
        await rig.UntilAsync(1, TaskState.Ready);
        Assert.That((rig.Runtime.CountOf("inspect"), rig.StatusOf(1)!.Facts.Single().Image), Is.EqualTo((isInspected ? 0 : 1, "db")));
    }
}
