using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Services;

public sealed class MigrationOrderTests
{
    [Test]
    public void A_migration_waits_for_the_update_of_its_database([Values("", "mode=job ")] string mode)
    {
        var story = LifecycleStory.Play($"""
            > node a
            > image db:2 prepares=5
            > image migrate:1 completes=3
            > service db image=db:1
            > service migrate {mode}image=migrate:1 restart=none label.swarmnet.depends-on=db:healthy
            > run 10
            > update db image=db:2
            > update migrate image=migrate:2
            > run 20
            """);
        Assert.That(story, Does.Match("(?s)runs db:2.*runs migrate:2"));
    }

    [Test]
    public void A_service_with_limited_restarts_waits_for_a_dependency_that_is_starting()
    {
        var plane = new Volumes.VolumeCluster().Plane;
        var db = plane.AddService("db", 1);
        var app = plane.AddService("app", 1, spec => spec with
        {
            Labels = spec.Labels.Add(ServiceOptions.DependsOn.Label, "db:healthy"),
            Template = spec.Template with { Restart = new() { MaxAttempts = 3 } },
        });
        plane.Converge();
        foreach (var task in plane.Running(db).Concat(plane.Running(app)))
            plane.Report(task, TaskState.Failed);
        plane.Advance(TimeSpan.FromMinutes(1));
        plane.Settle();
        Assert.That(plane.Wanted(app).Single().MayStart, Is.False);
        plane.Converge();
        Assert.That(plane.Running(app), Has.Length.EqualTo(1));
    }

    [Test]
    public void A_server_without_restarts_is_updated_while_its_dependency_is_down()
    {
        var story = LifecycleStory.Play("""
            > node a
            > service db image=db:1
            > service web restart=none label.swarmnet.depends-on=db:healthy
            > run 10
            > update db replicas=0
            > update web image=app:2
            > run 20
            """);
        Assert.That(story, Does.Contain("runs app:2"));
    }
}
