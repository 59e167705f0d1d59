using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Tests.Unit.Store;

public sealed class RouteIndexTests
{
    private static readonly string[] Hosts = ["a.test", "*.a.test", "w.a.test", "x.a.test", "x.w.a.test", "*.test", "test"];
    private static readonly string[] Paths = ["", "/a", "/a/b", "/ab"];

    [Test]
    public void Apply_accepts_exactly_the_services_that_conflict_with_no_other([Seeds(20)] int seed)
    {
        var (random, plane) = (new Random(seed), new ControlPlane());
        for (var step = 0; step < 200; step++)
        {
            var service = RandomService(random);
            var old = plane.State.Service(service.Id);
            if (old is not null && random.Next(3) == 0)
            {
                plane.Apply(Change.Delete(old));
                continue;
            }
            var isFree = plane.State.Services.Values.All(other => other.Id == service.Id || !Conflict(service, other));
            var applied = plane.Propose(Transaction.Of(old is null ? Change.Create(service) : Change.Update(service with { Meta = old.Meta })));
            Assert.That(applied.Accepted, Is.EqualTo(isFree), $"step {step}");
        }
    }

    [Test]
    public void Conflicting_labels_of_an_older_version_still_load_and_block_no_other_update()
    {
        var plane = new ControlPlane();
        var old = Transaction.Of(Change.Create(ServiceWith(1, "a.test", "auto")), Change.Create(ServiceWith(3, "a.test", "auto")));
        Assert.That(plane.Propose(old with { Format = Formats.Events }).Accepted);
        plane.Propose(new Transaction());
        var service = plane.State.Services.Values.First();
        plane.Apply(Change.Update(service with { Spec = service.Spec with { Mode = new ServiceMode { Replicas = 2 } } }));
        Assert.That(new StateBuilder(StateSnapshot.Empty, 2) { Format = Formats.Gateway }.Load([.. plane.State.Services.Values]), Is.Null);
    }

    [Test]
    public void A_check_among_5000_routes_reads_one_other_service()
    {
        var plane = new ControlPlane();
        plane.Apply([.. Enumerable.Range(0, 2500).Select(n => Change.Create(ServiceWith((2 * n) + 1, $"h{n}.a.test,a.test/p{n}", "auto")))]);
        var reads = 0;
        var index = new RouteIndex(plane.State.IndexEntries, (_, key) =>
        {
            reads++;
            return plane.State.Services[key];
        });
        Assert.That(index.ConflictOf(ServiceWith(9999, "new.a.test,a.test/new", "auto"), GatewayPlacement.Default), Is.Null);
        Assert.That(reads, Is.EqualTo(1));
    }

    private static Service RandomService(Random random)
    {
        var routes = Enumerable.Range(0, random.Next(1, 3)).Select(_ => Hosts[random.Next(Hosts.Length)] + Paths[random.Next(Paths.Length)]);
        return ServiceWith(random.Next(6), string.Join(',', routes.Distinct()), random.Next(4) == 0 ? "off" : "auto");
    }

    private static Service ServiceWith(int number, string domains, string tls) => new()
    {
        Id = new ServiceId($"id{number}"),
        Spec = new ServiceSpec
        {
            Name = $"web{number}",
            Namespace = number % 2 == 0 ? "team" : "",
            Labels = StringMap.Empty.Add("swarmnet.domain", domains).Add("swarmnet.domain.tls", tls),
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app" } },
        },
    };

    private static bool Conflict(Service one, Service other) => GatewayOptions.RoutesOf(one.Spec).Any(mine =>
        GatewayOptions.RoutesOf(other.Spec).Any(theirs => one.Namespace != other.Namespace
            ? DomainName.Covers(mine.Host, theirs.Host) || DomainName.Covers(theirs.Host, mine.Host)
            : mine.Host == theirs.Host && (mine.Path == theirs.Path || GatewayOptions.Tls.Of(one.Spec) != GatewayOptions.Tls.Of(other.Spec))));
}
