using System.Text.Json.Nodes;
using Orchestrator.Manager.Leader.Webhooks;

namespace Orchestrator.Tests.Unit.Webhooks;

public sealed class SlackMessageTests
{
    [Test]
    public void Text_from_users_cannot_mention_link_or_add_lines()
    {
        var message = Of(StringMap.Empty.Add("name", "bad.1").Add("error", "<!channel> *a* & <https://example.com|b>\nnode: other"));
        Assert.That((string)message["text"]!, Is.EqualTo(
            "task failed: bad.1\ntime: 1970-01-01T00:00:00Z\nerror: &lt;!channel&gt; *a* &amp; &lt;https://example.com|b&gt; node: other"));
        Assert.That(((bool)message["mrkdwn"]!, (bool)message["unfurl_links"]!), Is.EqualTo((false, false)));
    }

    [TestCase("\U0001F600 @everyone @here", "\U0001F600 @\u200Beveryone @\u200Bhere")]
    [TestCase("<@12> <@!12> <@&12>", "&lt;@\u200B12&gt; &lt;@\u200B!12&gt; &lt;@\u200B&amp;12&gt;")]
    [TestCase("app@sha256:0a @", "app@sha256:0a @")]
    public void Text_from_users_cannot_mention_anyone_in_Discord(string error, string expected) =>
        Assert.That(((string)Of(StringMap.Empty.Add("error", error))["text"]!).Split("error: ")[1], Is.EqualTo(expected));

    [Test]
    public void A_long_error_leaves_room_for_other_attributes() => Assert.That(
        (string)Of(StringMap.Empty.Add("error", new string('x', 50_000)).Add("node", "host1"))["text"]!,
        Does.EndWith("x…\nnode: host1"));

    [Test]
    public void No_message_exceeds_the_limit_of_Discord_or_is_cut_within_a_character()
    {
        string[] pieces = ["a", "&", "<", "\U0001F600", "\n"];
        var random = new Random(1);
        for (var run = 0; run < 100; run++)
        {
            var attributes = Enumerable.Range(0, random.Next(12)).Aggregate(
                StringMap.Empty, (map, key) => map.Add($"k{key}", string.Concat(random.GetItems(pieces, random.Next(600)))));
            var text = (string)Of(attributes)["text"]!;
            Assert.That(text, Has.Length.AtMost(2000).And.Not.Match("&(?!amp;|lt;)|<|\uFFFD"), $"run {run}");
        }
    }

    private static JsonNode Of(ImmutableSortedDictionary<string, string> attributes) => JsonNode.Parse(SlackMessage.Of(new ClusterEvent
    {
        Cursor = new EventCursor { Index = 7 }, At = DateTimeOffset.UnixEpoch, Type = "task", Action = "failed", Subject = "t1",
        Attributes = attributes,
    }).Body)!;
}
