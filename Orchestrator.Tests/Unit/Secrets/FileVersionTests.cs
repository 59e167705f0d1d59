using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary>Retention of secret versions, and the version that each service uses.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FileVersionTests
{
    private readonly ControlPlane plane = new();

    [Test]
    public void The_name_resolves_to_the_newest_version_and_five_unused_versions_are_kept()
    {
        for (var i = 0; i < 9; i++)
            plane.AddVersion("db");
        Assert.That(Versions(), Is.EqualTo(new ulong[] { 9, 8, 7, 6, 5 }));
        Assert.That(plane.State.SecretNamed("db")!.Number, Is.EqualTo(9));
        Assert.That(plane.State.Secrets.Values.Count(secret => !secret.IsReplaced), Is.EqualTo(1));
    }

    [Test]
    public void Services_follow_in_the_same_change_unless_they_are_pinned()
    {
        plane.AddVersion("db");
        var (web, stays, other) = (Add("web"), Add("stays", isPinned: true), plane.AddService("other", 1));
        plane.AddVersion("db");
        Assert.That((VersionOf(web), VersionOf(stays)), Is.EqualTo((2, 1)));
        var service = plane.State.Service(web)!;
        Assert.That((service.Revision, service.PreviousRevision, service.UpdateStatus!.State), Is.EqualTo((2, 1, UpdateState.Updating)));
        Assert.That((plane.State.Service(stays)!.Revision, plane.State.Service(other)!.Revision), Is.EqualTo((1, 1)));
    }

    [Test]
    public void A_service_may_have_a_pinned_version_beside_the_newest()
    {
        var first = plane.AddVersion("db");
        var both = plane.AddService("both", 1, spec => With(spec, Reference(first), Reference(first) with { Target = "old", IsPinned = true }));
        plane.AddVersion("db");
        Assert.That(ServiceFiles.Of(plane.State, plane.State.Service(both)!.Spec).Select(file => file.Number), Is.EqualTo(new[] { 2, 1 }));
    }

    [Test]
    public void To_pin_a_version_replaces_no_task()
    {
        plane.AddVersion("db");
        var web = Add("web");
        plane.UpdateService(web, spec => ServiceFiles.MapReferences(spec, one => one with { IsPinned = true }));
        Assert.That((plane.State.Service(web)!.Revision, plane.State.Service(web)!.TemplateRevision), Is.EqualTo((2, 1)));
        plane.AddVersion("db");
        Assert.That(VersionOf(web), Is.EqualTo(1));
    }

    [Test]
    public void An_old_version_is_deleted_with_the_last_service_that_used_it()
    {
        plane.AddNode("a");
        plane.AddVersion("db");
        var stays = Add("stays", isPinned: true);
        for (var i = 0; i < 9; i++)
            plane.AddVersion("db");
        Assert.That(Versions(), Is.EqualTo(new ulong[] { 10, 9, 8, 7, 6, 1 }));
        plane.Converge();
        plane.Apply(Change.Delete(plane.State.Service(stays)!));
        Assert.That(Versions(), Does.Contain(1), "its task has not ended");
        plane.Converge();
        Assert.That(Versions(), Is.EqualTo(new ulong[] { 10, 9, 8, 7, 6 }));
    }

    /// <summary>The rotation is a single transaction, which usually fits into one log entry.</summary>
    [Test]
    [Category("Slow")]
    public void Thousands_of_services_follow_at_once()
    {
        const int services = 3000;
        const int limit = 8 << 20;
        plane.AddVersion("db");
        var environment = Enumerable.Range(0, 10).Select(i => $"A_VARIABLE_{i}=and its value, which has some length").ToImmutableArray();
        for (var i = 0; i < services; i++)
            plane.AddService($"web{i}", 1, spec => With(spec with
            {
                Template = spec.Template with { Container = spec.Template.Container with { Env = environment } },
            }, Reference(plane.State.SecretNamed("db")!)));
        var second = plane.AddVersion("db");
        Assert.That(ServiceFiles.UsersOf(plane.State, second).Count(), Is.EqualTo(services));
        Assert.That(plane.Log[^1], Has.Length.LessThan(limit));
    }

    /// <summary>After any sequence of user operations, a rollback to any kept revision must be possible.</summary>
    [Test]
    [Category("Slow")]
    public void A_version_referenced_by_a_kept_revision_is_never_deleted([Seeds(20)] int seed)
    {
        var cluster = new ControlPlane(seed);
        cluster.AddNode("a");
        cluster.AddVersion("db");
        ServiceId[] services = [.. new[] { "x", "y", "z" }.Select(name => cluster.AddService(name, 2, spec =>
            With(spec, Reference(cluster.State.SecretNamed("db")!) with { IsPinned = name == "z" })))];
        for (var step = 0; step < 60; step++)
        {
            var id = services[cluster.Random.Next(services.Length)];
            var service = cluster.State.Service(id)!;
            switch (cluster.Random.Next(4))
            {
                case 0: cluster.AddVersion("db"); break;
                case 1: cluster.UpdateService(id, spec => spec, template: true); break;
                case 2: cluster.UpdateService(id, _ => cluster.State.RevisionsOf(id).First().Spec); break;
                default: cluster.UpdateService(id, spec => With(spec, Reference(cluster.State.SecretNamed("db")!) with
                {
                    IsPinned = service.Spec.Template.Container.Secrets[0].IsPinned,
                })); break;
            }
            cluster.Advance(TimeSpan.FromSeconds(cluster.Random.Next(30)));
            cluster.Settle();
            cluster.RunAgents(share: 0.7);
            foreach (var revision in cluster.State.Revisions.Values)
                Assert.That(ServiceFiles.Of(cluster.State, revision.Spec).Count(), Is.EqualTo(1), $"step {step}: {revision.Key}");
            var named = cluster.State.Revisions.Values.SelectMany(revision => SpecReferences.FilesOf(revision.Spec)).Select(one => one.Id);
            Assert.That(cluster.State.Secrets.Values.OrderByDescending(secret => secret.Number).Skip(5).Select(secret => secret.Id),
                Is.SubsetOf(named.ToHashSet()), $"step {step}: older ones are there for a revision only");
        }
    }

    private ServiceId Add(string name, bool isPinned = false) =>
        plane.AddService(name, 1, spec => With(spec, Reference(plane.State.SecretNamed("db")!) with { IsPinned = isPinned }));

    private static FileReference Reference(Secret secret) => new() { Id = secret.Id, Name = secret.Name, Target = secret.Name };

    private static ServiceSpec With(ServiceSpec spec, params FileReference[] secrets) => spec with
    {
        Template = spec.Template with { Container = spec.Template.Container with { Secrets = [.. secrets] } },
    };

    private ulong VersionOf(ServiceId service) =>
        ServiceFiles.Of(plane.State, plane.State.Service(service)!.Spec).Single().Number;

    private IEnumerable<ulong> Versions() => plane.State.Secrets.Values.Select(secret => secret.Number).OrderDescending();
}
