"""Adapts the manual, which is written to be read in the repository, to MkDocs. See mkdocs.yml."""
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

LINK = re.compile(r"\[([^\[\]]+)\]\(([^)#:]+)(?:#[^)]*)?\)")
# Files at the repository's root that the site has at its own.
ROOT_PAGES = ("CHANGELOG.md", "SECURITY.md")


def on_config(config: MkDocsConfig) -> None:
    """Makes each row of the index's tables a section of the navigation."""
    config.nav = [{"Contents": "README.md"}]
    for row in Path(config.docs_dir, "README.md").read_text(encoding="utf-8").splitlines():
        pages = [target.removeprefix("../") for _, target in LINK.findall(row)]
        if row.startswith("| ") and pages:
            config.nav.append({row.split("|")[1].strip(): pages})


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Adds the root's pages."""
    for name in ROOT_PAGES:
        text = Path(config.docs_dir).with_name(name).read_text(encoding="utf-8")
        files.append(File.generated(config, name, content=text.replace("](docs/", "](")))


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, **_: object) -> str:
    """Replaces each link that leaves the manual by its text and its path in the repository."""
    manual = Path(config.docs_dir).resolve()

    def replace(link: re.Match[str]) -> str:
        target = (manual / page.file.src_uri).parent.joinpath(link[2]).resolve()
        if target.is_relative_to(manual):
            return link[0]
        if not target.exists():
            raise PluginError(f"{page.file.src_uri} links to {link[2]}, which does not exist")
        path = target.relative_to(manual.parent).as_posix()
        if path in ROOT_PAGES:
            return link[0].replace("](../", "](")
        return f"`{path}`" if link[1] == path else f"{link[1]} (`{path}`)"

    return LINK.sub(replace, markdown)


def on_page_content(html: str, **_: object) -> str:
    """Drops the backslash that GitHub needs before a vertical bar in a table's code."""
    return re.sub(r"<td>.*</td>", lambda cell: cell[0].replace("\\|", "|"), html)
