using System.Text;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

public sealed class OtherPushTests
{
    [TestCase("""{"events": [{"action": "push", "target": {"repository": "REPO", "tag": "TAG"}}]}""")]
    [TestCase("""{"push_data": {"tag": "TAG"}, "repository": {"repo_name": "acme/REPO"}}""")]
    [TestCase("""{"type": "PUSH_ARTIFACT", "event_data": {"resources": [{"tag": "TAG"}], "repository": {"name": "REPO"}}}""")]
    public void Only_a_push_of_the_service_s_tag_concerns_it(string format)
    {
        Assert.That(ImageName.TryParse("registry.test/acme/shop:prod", out var image));
        Assert.That((IsOther("shop", "prod"), IsOther("shop", "dev"), IsOther("blog", "prod")), Is.EqualTo((false, true, true)));
        Assert.That(RegistryNotification.IsAboutOtherImages("{}"u8.ToArray(), image!), Is.False);

        bool IsOther(string repository, string tag) => RegistryNotification.IsAboutOtherImages(
            Encoding.UTF8.GetBytes(format.Replace("REPO", repository, StringComparison.Ordinal).Replace("TAG", tag, StringComparison.Ordinal)), image!);
    }

    [TestCase("teamb/shop", "prod", true), TestCase("acme/shop", "", true), TestCase("acme/shop", "prod", false)]
    public void Another_team_s_image_and_a_manifest_without_a_tag_are_ignored(string repository, string tag, bool isIgnored)
    {
        Assert.That(ImageName.TryParse("registry.test/acme/shop:prod", out var image));
        var body = Encoding.UTF8.GetBytes(
            $$"""{"events": [{"action": "push", "target": {"repository": "{{repository}}", "tag": "{{tag}}", "digest": "sha256:1"} }]}""");

        Assert.That(RegistryNotification.ChangesNoTag(body) || RegistryNotification.IsAboutOtherImages(body, image!), Is.EqualTo(isIgnored));
    }
}
