using Orchestrator.Client.Commands.Stacks.Builds;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class BuildGroupTests
{
    [Test]
    public void Builds_that_differ_only_in_their_tags_are_one()
    {
        var groups = Groups("FROM busybox", Build("web"), Build("test", "--target=test"), Build("cron", "--tag=more:1"),
            Build("other") with { Variables = new Dictionary<string, string> { ["SECRET"] = "1" } });
        Assert.That(groups.Select(group => $"{group.Title}: {string.Join(' ', group.Arguments)}"), Is.EqualTo(
        [
            "web, cron: --tag=web --tag=cron --tag=more:1 -- /app", "test: --tag=test --target=test -- /app", "other: --tag=other -- /app",
        ]));
    }

    [Test]
    public void A_build_is_not_shared_across_one_that_it_may_read()
    {
        var groups = Groups("FROM base", Build("web"), Build("base", "--target=base"), Build("cron"), Build("worker"));
        Assert.That(groups.Select(group => group.Title), Is.EqualTo(["web", "base", "cron, worker"]));
    }

    [Test]
    public void A_base_precedes_its_user()
    {
        var groups = Groups("FROM lib", Build("web", "--build-context=lib=docker-image://base") with { Bases = [Build("base")] });
        Assert.That(groups.Select(group => group.Title), Is.EqualTo(["base", "web"]));
        Assert.That(groups[1].ConflictsWith(groups[0]));
    }

    [TestCase("FROM busybox\nCOPY base /base\nRUN echo $HOME", false)]
    [TestCase("FROM busybox AS first\nFROM scratch\nCOPY --from=first / /", false)]
    [TestCase("FROM registry.test:5000/team/base:2", true)]
    [TestCase("\uFEFFfrom --platform=linux/arm64 \\\r\n  # a comment\r\n  base", true)]
    [TestCase("FROM busybox\nCOPY --chown=1 --from=base / /", true)]
    [TestCase("FROM busybox\nRUN --mount=type=bind,from=base,target=/b true", true)]
    [TestCase("ARG IMAGE\nFROM ${IMAGE}", true)]
    [TestCase(null, true)]
    public void A_build_keeps_its_order_if_it_may_read_another(string? dockerfile, bool isOrdered)
    {
        var groups = Groups(dockerfile, Build("registry.test:5000/team/base:2", "--target=a"), Build("web"));
        Assert.That(groups[1].ConflictsWith(groups[0]), Is.EqualTo(isOrdered));
    }

    [TestCase("FROM scratch", "base, web", false)]
    [TestCase("FROM busybox", "base|web", false)]
    [TestCase("FROM base", "base|web", true)]
    public void Inline_Dockerfiles_are_compared_and_read_like_files(string web, string titles, bool isOrdered)
    {
        var groups = Groups(null, Build("base") with { InlineDockerfile = "FROM scratch" }, Build("web") with { InlineDockerfile = web });
        Assert.That(string.Join('|', groups.Select(group => group.Title)), Is.EqualTo(titles));
        Assert.That(groups[^1].ConflictsWith(groups[0]), Is.EqualTo(isOrdered));
    }

    [Test]
    public void A_log_is_held_back_and_takes_the_digest_only_from_the_builder()
    {
        using var output = new StringWriter();
        var log = new BuildLog(new(new() { Out = TextWriter.Null, Error = output }, isQuiet: false), "web | ");
        log.Add($"#7 exporting config sha256:{new string('a', 64)} 0.0s done");
        log.Add($"#8 0.120 #7 exporting config sha256:{new string('b', 64)} done");
        Assert.That((output.ToString(), log.ConfigDigest), Is.EqualTo(("", new string('a', 64))));
        log.Show();
        log.Add("last");
        Assert.That(output.ToString(), Does.StartWith("web | #7 ").And.EndWith("done\nweb | last\n"));
    }

    [Test]
    public void A_terminal_shows_the_newest_line_until_it_is_erased()
    {
        using var output = new StringWriter();
        var console = new BuildConsole(new() { Out = TextWriter.Null, Error = output, ErrorIsTerminal = true }, isQuiet: false);
        var log = new BuildLog(console, "");
        log.Add("one");
        log.Add("t\rwo");
        console.EraseStatus();
        Assert.That(output.ToString(), Is.EqualTo("\e[2Kone\n\e[1A\e[2Ktwo\n\e[1A\e[0J"));
    }

    private static PlannedBuild Build(string image, params string[] options) => new(image, [$"--tag={image}", .. options, "--", "/app"]);

    private static List<BuildGroup> Groups(string? dockerfile, params PlannedBuild[] builds) =>
        BuildGroup.Of(builds.Select(build => (build.Image, build)), _ => dockerfile);
}
