using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Secrets;

/// <summary>Which versions of a secret there are, and who has which.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FileVersionTests
{
    private readonly ControlPlane plane = new();

    [SetUp]
    public void AllManagersAreNew() => plane.Propose(new Transaction { Format = Formats.Secrets });

    [Test]
    public void The_newest_has_the_name_and_five_are_kept_that_nobody_uses()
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
        plane.UpdateService(web, spec => ServiceFiles.With(spec, one => one with { IsPinned = true }));
        Assert.That((plane.State.Service(web)!.Revision, plane.State.Service(web)!.TemplateRevision), Is.EqualTo((2, 1)));
        plane.AddVersion("db");
        Assert.That(VersionOf(web), Is.EqualTo(1));
    }

    [Test]
    public void What_only_a_removed_service_used_goes_with_it()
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

    /// <summary>All is one entry of the log, whose size has a limit.</summary>
    [Test]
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

    /// <summary>Whatever people do, what a revision names is there, so that each one is a way back.</summary>
    [Test]
    public void Nothing_that_a_kept_revision_names_is_ever_forgotten([Seeds(20)] int seed)
    {
        var life = new ControlPlane(seed);
        life.AddNode("a");
        life.AddVersion("db");
        ServiceId[] services = [.. new[] { "x", "y", "z" }.Select(name => life.AddService(name, 2, spec =>
            With(spec, Reference(life.State.SecretNamed("db")!) with { IsPinned = name == "z" })))];
        for (var step = 0; step < 60; step++)
        {
            var id = services[life.Random.Next(services.Length)];
            var service = life.State.Service(id)!;
            switch (life.Random.Next(4))
            {
                case 0: life.AddVersion("db"); break;
                case 1: life.UpdateService(id, spec => spec, template: true); break;
                case 2: life.UpdateService(id, _ => life.State.RevisionsOf(id).First().Spec); break;
                default: life.UpdateService(id, spec => With(spec, Reference(life.State.SecretNamed("db")!) with
                {
                    IsPinned = service.Spec.Template.Container.Secrets[0].IsPinned,
                })); break;
            }
            life.Advance(TimeSpan.FromSeconds(life.Random.Next(30)));
            life.Settle();
            life.RunAgents(share: 0.7);
            foreach (var revision in life.State.Revisions.Values)
                Assert.That(ServiceFiles.Of(life.State, revision.Spec).Count(), Is.EqualTo(1), $"step {step}: {revision.Key}");
            var named = life.State.Revisions.Values.SelectMany(revision => SpecReferences.FilesOf(revision.Spec)).Select(one => one.Id);
            Assert.That(life.State.Secrets.Values.OrderByDescending(secret => secret.Number).Skip(5).Select(secret => secret.Id),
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
