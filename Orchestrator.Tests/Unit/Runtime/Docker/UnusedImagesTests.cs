using Docker.DotNet.Models;
using Orchestrator.Core.Images;
using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class UnusedImagesTests
{
    private static readonly string Id = "sha256:" + new string('a', 64);
    private static readonly string Digest = "sha256:" + new string('d', 64);
    private static readonly string Pushed = "app:1@" + PushedReference.DigestOf([1]);
    private static readonly string Version = PushedReference.EngineNameOf(Pushed);

    [Test]
    public void An_image_of_the_host_is_never_removed() => Assert.That(Removed([], [Listed("db:1")]), Is.Empty);

    [TestCase("nginx")]
    [TestCase("docker.io/library/nginx:latest")]
    [TestCase("nginx:1@DIGEST")]
    [TestCase("aaaaaaaaaaaa")]
    [TestCase("ID")]
    public void An_image_is_needed_under_any_of_its_names(string needed) => Assert.That(
        Removed([Pulled("nginx:latest")], [Listed("nginx:latest")],
            needed.Replace("DIGEST", Digest, StringComparison.Ordinal).Replace("ID", Id, StringComparison.Ordinal)),
        Is.Empty);

    [Test]
    public void An_image_pulled_under_two_tags_loses_both_oldest_first() => Assert.That(
        Removed([Pulled("nginx:2", minute: 2), Pulled("nginx:1", minute: 1)], [Listed("nginx:1", "nginx:2")]),
        Is.EqualTo(new[] { "nginx:1", "nginx:2" }));

    [Test]
    public void A_pulled_image_that_the_host_has_tagged_stays() =>
        Assert.That(Removed([Pulled($"nginx@{Digest}")], [Listed("nginx:mine")]), Is.Empty);

    [Test]
    public void An_image_whose_tag_has_moved_is_removed_by_its_ID() =>
        Assert.That(Removed([Pulled("nginx:1")], [Listed("<none>:<none>")], "nginx:1"), Is.EqualTo(new[] { Id }));

    [TestCase(true)]
    [TestCase(false)]
    public void A_pushed_image_loses_its_plain_tag_only_if_swarmnet_set_it(bool ownsTag) => Assert.That(
        Removed([new(Version, Id, default, Pushed, OwnsTag: ownsTag)], [Listed("app:1", Version)]),
        Is.EqualTo(ownsTag ? new[] { "app:1", Version } : [Version]));

    [Test]
    public void A_pushed_image_stays_for_a_pinned_or_an_unpinned_revision([Values] bool isPinned) => Assert.That(
        Removed([new(Version, Id, default, Pushed, OwnsTag: true)], [Listed("app:1", Version)], isPinned ? Pushed : "app:1"),
        Is.Empty);

    private static ImageRecord Pulled(string name, int minute = 0) => new(name, Id, DateTimeOffset.UnixEpoch.AddMinutes(minute));

    private static ImagesListResponse Listed(params string[] tags) =>
        new() { ID = Id, RepoTags = tags, RepoDigests = [$"nginx@{Digest}"] };

    private static string[] Removed(ImageRecord[] ledger, ImagesListResponse[] listed, params string[] needed) =>
        [.. UnusedImages.Find(ledger, listed, needed).SelectMany(image => image.Names)];
}
