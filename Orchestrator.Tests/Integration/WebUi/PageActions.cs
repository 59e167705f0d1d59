using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>What a user does with the web UI's buttons, dialogs and files.</summary>
internal static class PageActions
{
    public static ILocator Button(this IPage page, string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    public static ILocator OpenDialog(this IPage page) => page.GetByRole(AriaRole.Dialog);

    public static ILocator Preview(this IPage page) => page.OpenDialog().GetByRole(AriaRole.Region, new() { Name = "Preview" });

    /// <summary>It is enabled once the preview is shown.</summary>
    public static ILocator Confirmation(this IPage page) => page.OpenDialog().Locator("button.main");

    /// <summary>Confirms the open dialog, waits for the success and closes it.</summary>
    public static async Task ConfirmAsync(this IPage page)
    {
        await page.Confirmation().ClickAsync();
        await Expect(page.OpenDialog().Locator(".end.done")).ToBeAttachedAsync();
        await page.Keyboard.PressAsync("Escape");
    }

    /// <summary>Simulates drag and drop from a file manager onto the view Deploy.</summary>
    public static async Task DropAsync(this IPage page, params string[] paths)
    {
        var field = (await page.GetByLabel("Compose file").BoundingBoxAsync())!;
        var browser = await page.Context.NewCDPSessionAsync(page);
        foreach (var type in (string[])["dragEnter", "dragOver", "drop"])
            await browser.SendAsync("Input.dispatchDragEvent", new Dictionary<string, object>
            {
                ["type"] = type, ["x"] = field.X + 20, ["y"] = field.Y + 20,
                ["data"] = new { items = Array.Empty<object>(), files = paths, dragOperationsMask = 1 },
            });
    }
}
