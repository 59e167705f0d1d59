using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

public sealed class ImageNameTests
{
    private static readonly string Digest = "sha256:" + new string('a', 64);

    [TestCase("nginx", "docker.io", "library/nginx", "")]
    [TestCase("nginx:1.29", "docker.io", "library/nginx", "1.29")]
    [TestCase("team/app:v1", "docker.io", "team/app", "v1")]
    [TestCase("docker.io/nginx", "docker.io", "library/nginx", "")]
    [TestCase("index.docker.io/team/app", "docker.io", "team/app", "")]
    [TestCase("localhost/app", "localhost", "app", "")]
    [TestCase("localhost:5000/app:1", "localhost:5000", "app", "1")]
    [TestCase("reg.example.com:5000/a/b-c/d_e:1", "reg.example.com:5000", "a/b-c/d_e", "1")]
    [TestCase("[::1]:5000/app", "[::1]:5000", "app", "")]
    public void A_name_is_parsed_into_registry_path_and_tag(string text, string registry, string path, string tag)
    {
        Assert.That(ImageName.TryParse(text, out var name), text);
        Assert.That((name!.Registry, name.Path, name.Tag, name.Digest), Is.EqualTo((registry, path, tag, "")));
        Assert.That(ImageName.TryParse($"{text}@{Digest}", out var pinned), text);
        Assert.That((pinned!.Registry, pinned.Path, pinned.Tag, pinned.Digest), Is.EqualTo((registry, path, tag, Digest)));
    }

    [TestCase("nginx", "nginx", "latest")]
    [TestCase("reg:5000/a/b:2", "reg:5000/a/b", "2")]
    [TestCase("reg:5000/a/b@D", "reg:5000/a/b", "D")]
    [TestCase("reg:5000/a/b:2@D", "reg:5000/a/b", "D", Description = "the content matters")]
    public void The_reference_is_the_digest_or_else_the_tag(string text, string name, string reference)
    {
        Assert.That(ImageName.TryParse(text.Replace("@D", "@" + Digest), out var image));
        Assert.That((image!.Name, image.Reference), Is.EqualTo((name, reference == "D" ? Digest : reference)));
    }

    [TestCase("nginx", "nginx:latest@")]
    [TestCase("nginx:1", "nginx:1@")]
    [TestCase("localhost:5000/app", "localhost:5000/app:latest@")]
    public void A_pinned_image_keeps_its_name_and_tag(string text, string expected)
    {
        Assert.That(ImageName.TryParse(text, out var name));
        Assert.That(name!.PinnedTo(Digest), Is.EqualTo(expected + Digest));
    }

    [TestCase("nginx", "nginx")]
    [TestCase("docker.io/library/nginx:1", "nginx:1")]
    [TestCase("docker.io/team/app:1@D", "team/app@D")]
    [TestCase("localhost:5000/app:1", "localhost:5000/app:1")]
    [TestCase("ngin*", "ngin*")]
    public void Names_are_normalized_as_engines_list_them(string text, string listed) => Assert.That(
        ImageName.AsListedByEngine(text.Replace("D", Digest, StringComparison.Ordinal)),
        Is.EqualTo(listed.Replace("D", Digest, StringComparison.Ordinal)));

    [TestCase(null)]
    [TestCase("")]
    [TestCase("/usr/bin/sleep")]
    [TestCase("./server")]
    [TestCase("App")]
    [TestCase("a//b")]
    [TestCase("a/../b")]
    [TestCase("app:")]
    [TestCase("app:-1")]
    [TestCase("app@sha256:12")]
    [TestCase("app@")]
    [TestCase("user@host.example.com/app")]
    [TestCase("host.example.com?x/app")]
    [TestCase("app 1")]
    [TestCase("sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa")]
    public void Paths_ids_and_malformed_references_are_not_image_names(string? text) =>
        Assert.That(ImageName.TryParse(text, out _), Is.False);
}
